(* A publisher never signals more items than its subscriber has requested, although its counter
   saturates (Reactive Streams, rules 1.1 and 3.17). *)
Require Import Arith Lia.

Section Subscription.
  Variable counter_max : nat.

  (* The arguments are the totals requested and signalled, and the publisher's counter. *)
  Inductive reachable : nat -> nat -> nat -> Prop :=
  | subscribe : reachable 0 0 0
  | request r s d n : reachable r s d -> reachable (r + n) s (Nat.min (d + n) counter_max)
  | signal r s d : reachable r s d -> 0 < d -> reachable r (s + 1) (d - 1)
  | cancel r s d : reachable r s d -> reachable r s 0.

  Theorem demand requested signalled counter :
    reachable requested signalled counter -> signalled + counter <= requested.
  Proof. induction 1; lia. Qed.
End Subscription.
