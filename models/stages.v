(* A filter, a map and a fold that run as three actors compute the composition of the three list
   functions, in whatever order their hosts take turns. *)
Require Import List.
Import ListNotations.

Section Stream.
  Variables A B C : Type.
  Variables (keep : A -> bool) (change : A -> B) (add : C -> B -> C).

  (* The three mailboxes, and the state of the fold. *)
  Record stream := { input : list A; kept : list A; changed : list B; total : C }.

  (* Each step is one transaction, which consumes a message and sends its result. *)
  Inductive step : stream -> stream -> Prop :=
  | filters a i k c t :
      step (Build_stream (a :: i) k c t) (Build_stream i (if keep a then k ++ [a] else k) c t)
  | maps a i k c t : step (Build_stream i (a :: k) c t) (Build_stream i k (c ++ [change a]) t)
  | folds b i k c t : step (Build_stream i k (b :: c) t) (Build_stream i k c (add t b)).

  Inductive steps : stream -> stream -> Prop :=
  | none s : steps s s
  | more s t u : step s t -> steps t u -> steps s u.

  Definition result (s : stream) : C :=
    fold_left add (changed s ++ map change (kept s ++ filter keep (input s))) (total s).

  Lemma keeps_result s u : steps s u -> result u = result s.
  Proof.
    induction 1 as [|s t u H _ IH]; [reflexivity|]. rewrite IH.
    destruct H; unfold result; simpl; try destruct (keep a); rewrite <- ?app_assoc; reflexivity.
  Qed.

  Theorem stages items zero final :
    steps (Build_stream items [] [] zero) (Build_stream [] [] [] final) ->
    final = fold_left add (map change (filter keep items)) zero.
  Proof. exact (keeps_result _ _). Qed.
End Stream.
