(* The holder of a macaroon cannot remove or change a caveat. HMAC is symbolic (Dolev and Yao):
   it has no collisions and no inverse. *)
Require Import List.
Import ListNotations.

Inductive term := Root | Public (text : nat) | Hmac (key : term) (text : nat).

(* The newest caveat is first. *)
Fixpoint signature (id : nat) (caveats : list nat) : term :=
  match caveats with
  | [] => Hmac Root id
  | caveat :: earlier => Hmac (signature id earlier) caveat
  end.

Inductive derivable (held : term) : term -> Prop :=
| own : derivable held held
| public text : derivable held (Public text)
| sign key text : derivable held key -> derivable held (Hmac key text).

Lemma is_not_root id caveats : signature id caveats <> Root.
Proof. destruct caveats; discriminate. Qed.

Lemma has_no_collision id a : forall other b,
  signature id a = signature other b -> id = other /\ a = b.
Proof.
  induction a as [|x a IH]; intros other [|y b] H; simpl in H; injection H; intros.
  - auto.
  - exfalso. eapply is_not_root. eauto.
  - exfalso. eapply is_not_root. eauto.
  - destruct (IH other b); subst; auto.
Qed.

Theorem caveat_chain id caveats other forged :
  derivable (signature id caveats) (signature other forged) ->
  other = id /\ exists added, forged = added ++ caveats.
Proof.
  remember (signature other forged) as t eqn:E. intros H. revert forged E.
  induction H as [| |key text H IH]; intros forged E.
  - apply has_no_collision in E as [-> ->]. split; [|exists []]; reflexivity.
  - destruct forged; discriminate.
  - destruct forged as [|caveat earlier]; injection E; intros; subst.
    + exfalso. inversion H. eapply is_not_root. eauto.
    + destruct (IH earlier eq_refl) as [-> [added ->]].
      split; [|exists (caveat :: added)]; reflexivity.
Qed.
