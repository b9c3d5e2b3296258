(* A supervisor never restarts its children more than `limit` times in one period, although it
   stores only recent failures (Erlang/OTP, "Maximum Restart Intensity"). Times do not decrease. *)
Require Import Arith Bool Lia List.
Import ListNotations.

Section Supervisor.
  Variables limit period : nat.

  Definition recent (now : nat) := filter (fun time => now <? time + period).

  (* The arguments are the time of the last restart, the times of all, and the stored ones. *)
  Inductive reachable : nat -> list nat -> list nat -> Prop :=
  | start : reachable 0 [] []
  | restart before now all stored :
      reachable before all stored -> before <= now ->
      length (recent now stored) < limit ->
      reachable now (now :: all) (now :: recent now stored).

  Lemma recent_twice a b times : a <= b -> recent b (recent a times) = recent b times.
  Proof.
    intros H. induction times as [|t rest IH]; simpl; [reflexivity|].
    destruct (Nat.ltb_spec a (t + period)); simpl;
      destruct (Nat.ltb_spec b (t + period)); rewrite IH; reflexivity || lia.
  Qed.

  Lemma stores_enough last all stored :
    reachable last all stored -> forall now, last <= now -> recent now stored = recent now all.
  Proof.
    induction 1 as [|before last all stored _ IH]; intros now L; [reflexivity|].
    simpl. rewrite recent_twice, IH by lia. reflexivity.
  Qed.

  Theorem intensity now all stored : reachable now all stored -> length (recent now all) <= limit.
  Proof.
    destruct 1 as [|before now all stored R L few]; simpl; [lia|].
    rewrite (stores_enough _ _ _ R now L) in few. destruct (now <? now + period); simpl; lia.
  Qed.
End Supervisor.
