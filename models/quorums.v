(* A write quorum and an election quorum share a replica if together they exceed the replica set,
   so a new leader learns of every acknowledged commit (Howard et al., "Flexible Paxos", 2016). *)
Require Import Lia List.

Section Group.
  Variable replica : Type.

  Definition size (quorum : replica -> bool) (all : list replica) := length (filter quorum all).

  Definition are_quorums (writers voters : replica -> bool) (all : list replica) :=
    size writers all + size voters all > length all.

  Theorem quorums writers voters all :
    are_quorums writers voters all -> exists r, In r all /\ writers r = true /\ voters r = true.
  Proof.
    unfold are_quorums, size. induction all as [|r rest IH]; simpl; [lia|].
    destruct (writers r) eqn:W, (voters r) eqn:V; simpl; intros H; [eauto|..];
      (destruct IH as (s & I & both); [lia | eauto]).
  Qed.
End Group.
