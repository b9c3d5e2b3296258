(* An actor that stores its step handles only prefixes of its protocol, whatever its callers send.
   The protocol is any deterministic automaton, so it can have choices and loops. *)
Require Import List.
Import ListNotations.

Section Actor.
  Variable next : nat -> nat -> option nat. (* step -> message type -> step *)

  Inductive allowed : nat -> list nat -> Prop :=
  | nothing step : allowed step []
  | one_more step m after rest :
      next step m = Some after -> allowed after rest -> allowed step (m :: rest).

  (* The messages that reach a handler. A rejected message leaves the stored step unchanged. *)
  Fixpoint handled (step : nat) (mailbox : list nat) : list nat :=
    match mailbox with
    | [] => []
    | m :: rest =>
        match next step m with
        | Some after => m :: handled after rest
        | None => handled step rest
        end
    end.

  Theorem stored_step mailbox : forall step, allowed step (handled step mailbox).
  Proof.
    induction mailbox as [|m rest IH]; intros step; simpl; [constructor|].
    destruct (next step m) eqn:E; [econstructor; eauto | apply IH].
  Qed.
End Actor.
