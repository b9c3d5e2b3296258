/* A host caches an actor's row, but never overwrites an UPDATE by SQL. The host and two sessions
 * each add to the balance, which must equal the number of committed additions. */
#define WRITES 5

byte balance, version;   /* the row, and its offset */
byte committed;
bool is_open;            /* the host's transaction has written the row, and has not ended */

active proctype host() {
    byte cached, expected;
end:
    do
    :: d_step { version < WRITES -> cached = balance; expected = version }
       do
       :: version < WRITES ->
          atomic {
              if
              :: expected == version -> is_open = true   /* dlog-expect */
              :: else -> break
              fi
          }
          atomic {
              is_open = false;
              if
              :: cached++; balance = cached; version++; expected = version; committed++
              :: break   /* aborted */
              fi
          }
       :: break   /* evicted */
       od
    od
}

active [2] proctype session() {
    byte read, expected;
end:
    do
    :: d_step { version < WRITES -> read = balance; expected = version }
       atomic {
           if
           :: !is_open && expected == version -> balance = read + 1; version++; committed++
           :: else
           fi
       }
    od
}

ltl no_lost_update { always (balance == committed) }
