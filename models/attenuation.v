(* A capability with more caveats allows no more than before, and never more than its issuer may do
   at the time of the request (Birgisson et al., "Macaroons", NDSS 2014). *)
Require Import Bool List.

Section Capability.
  Variable request : Type.
  (* A caveat that the node cannot parse or evaluate has no result. *)
  Definition caveat := request -> option bool.

  Definition holds (r : request) (c : caveat) : bool :=
    match c r with Some result => result | None => false end.

  Definition allows (issuer : request -> bool) (caveats : list caveat) (r : request) : bool :=
    issuer r && forallb (holds r) caveats.

  Theorem attenuation issuer caveats added r :
    allows issuer (caveats ++ added) r = true ->
    allows issuer caveats r = true /\ issuer r = true /\ forall c, In c added -> c r = Some true.
  Proof.
    unfold allows. rewrite forallb_app, !andb_true_iff. intros (I & old & new).
    repeat split; try assumption. intros c H. rewrite forallb_forall in new.
    specialize (new c H). unfold holds in new. destruct (c r); congruence.
  Qed.
End Capability.
