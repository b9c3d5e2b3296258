"""Durable virtual actors. Subclass `Actor`, run it with `client.host`, and call it through `client.actor`."""

from ._actor import Actor, Context, Supervision, handler
from ._caller import ActorRef
from ._format import ActorError, MailboxFullError, Message, RejectedError
from ._host import Host
from ._topics import create_type, mailbox_lag

__all__ = [
    "Actor",
    "ActorError",
    "ActorRef",
    "Context",
    "Host",
    "MailboxFullError",
    "Message",
    "RejectedError",
    "Supervision",
    "create_type",
    "handler",
    "mailbox_lag",
]
