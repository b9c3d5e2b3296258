(* Two parties that follow a protocol and its dual never get stuck (Honda, "Types for Dyadic
   Interaction", 1993). A message type is a number, and choices are binary. *)

Inductive protocol :=
| End
| Send (message : nat) (next : protocol)
| Receive (message : nat) (next : protocol)
| Choose (left right : protocol)
| Offer (left right : protocol).

Fixpoint dual (p : protocol) : protocol :=
  match p with
  | End => End
  | Send m next => Receive m (dual next)
  | Receive m next => Send m (dual next)
  | Choose a b => Offer (dual a) (dual b)
  | Offer a b => Choose (dual a) (dual b)
  end.

(* An exchange needs a sender and a receiver that agree on the message type. *)
Inductive step : protocol * protocol -> protocol * protocol -> Prop :=
| request m p q : step (Send m p, Receive m q) (p, q)
| response m p q : step (Receive m p, Send m q) (p, q)
| choose_left a b c d : step (Choose a b, Offer c d) (a, c)
| choose_right a b c d : step (Choose a b, Offer c d) (b, d)
| offer_left a b c d : step (Offer a b, Choose c d) (a, c)
| offer_right a b c d : step (Offer a b, Choose c d) (b, d).

Inductive reachable (p : protocol) : protocol * protocol -> Prop :=
| start : reachable p (p, dual p)
| later s t : reachable p s -> step s t -> reachable p t.

Lemma stays_dual p s : reachable p s -> snd s = dual (fst s).
Proof. induction 1 as [|s t _ IH H]; [reflexivity|]. destruct H; simpl in *; congruence. Qed.

Theorem duality p s : reachable p s -> s = (End, End) \/ exists t, step s t.
Proof.
  intros H. apply stays_dual in H. destruct s as [a b]. simpl in H. subst b.
  destruct a; simpl; [left; reflexivity | right; eexists; constructor ..].
Qed.
