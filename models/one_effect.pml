/* Each message has one effect, in order, although several hosts believe that they own the shard.
 * A host can pause between any two steps, crash, or miss the outcome of its commit. The model has
 * no conditional records, so it shows that fencing alone is sufficient. */
#define MESSAGES 3
#define TAKEOVERS 5

byte epoch;               /* of the shard's transactional id */
byte next_offset;         /* committed */
byte effects[MESSAGES];   /* the committed outputs of each message */

active [3] proctype host() {
    byte own, position;
end:
    do
    :: d_step { epoch < TAKEOVERS -> epoch++; own = epoch }   /* InitProducerId */
       position = next_offset;
       do
       :: position < MESSAGES ->
          atomic {
              if
              :: own == epoch ->
                 assert(effects[position] == 0 && (position == 0 || effects[position - 1] == 1));
                 effects[position]++;
                 position++;
                 next_offset = position
              :: else -> break
              fi
          }
       :: break   /* a crash, or an unknown outcome */
       od
    od
}
