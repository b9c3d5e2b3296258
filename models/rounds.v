(* Rounds and queues do not change what an actor computes. However a shard divides its mailbox into
   rounds, and however few messages an actor completes in each, the actor's state followed by its
   queue equals its own messages applied one at a time. *)
Require Import Arith List.
Import ListNotations.

Section Shard.
  Variables state message : Type.
  Variable key : message -> nat.
  Variable handle : state -> message -> state.
  Variable actor : nat.

  Definition own (window : list message) := filter (fun m => key m =? actor) window.

  (* A round has a window of the mailbox, and the number of handlers that return in time. *)
  Definition round (row : state * list message) (r : list message * nat) :=
    let work := snd row ++ own (fst r) in
    (fold_left handle (firstn (snd r) work) (fst row), skipn (snd r) work).

  Definition drained (row : state * list message) := fold_left handle (snd row) (fst row).

  Theorem rounds all : forall row,
    drained (fold_left round all row) = fold_left handle (own (flat_map fst all)) (drained row).
  Proof.
    induction all as [|r rest IH]; intros row; simpl; [reflexivity|].
    rewrite IH. unfold own. rewrite filter_app, fold_left_app. f_equal.
    unfold drained, round; simpl. rewrite <- fold_left_app, firstn_skipn. apply fold_left_app.
  Qed.
End Shard.
