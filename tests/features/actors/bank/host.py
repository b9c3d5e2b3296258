"""A host of the bank accounts of bank_test.py. Arguments: its name, and each account's opening balance."""

import sys
import time
from dataclasses import dataclass

import dlog
from dlog.actors import Actor, RejectedError, Supervision, handler


@dataclass
class Balance:
    pass


@dataclass
class Transfer:
    amount: int
    to: str


@dataclass
class Credit:
    amount: int


# SIGSTOP must not count as a handler's timeout, which could turn a credit into a dead letter.
class Account(Actor, supervision=Supervision(timeout=3600, attempts=100)):
    balance: int = int(sys.argv[2])
    changes: int = 0

    @handler
    def read(self, message: Balance) -> dict[str, int]:
        return {"balance": self.balance, "changes": self.changes}

    @handler
    def transfer(self, message: Transfer) -> dict[str, int]:
        # The effects come first, so that a rejection has to discard them.
        self.balance -= message.amount
        self.changes += 1
        self.context.tell("bank", message.to, Credit(message.amount))
        if self.balance < 0:
            raise RejectedError("insufficient funds")
        return self.read(Balance())

    @handler
    def credit(self, message: Credit) -> None:
        if message.amount % 32 == 0:
            time.sleep(0.2)  # A slow handler outlasts its round, so faults also hit actors that have a queue.
        self.balance += message.amount
        self.changes += 1


with dlog.connect(profile="") as client:
    client.host(Account, "bank", partitions=6, host_id=sys.argv[1]).wait()
