/* Every message is eventually completed or dead-lettered, even if its handler always fails or
 * always ends the host's process. A handler chooses its behaviour freely at each attempt. */
#define MESSAGES 3
#define ATTEMPTS 3
#define STARTS 3

/* Committed state. The actor's queue is the messages from `completed + dead` to `next_offset`. */
byte next_offset, completed, dead, attempts, starts;

#define queued (next_offset - completed - dead)

inline take_message() {
    if
    :: queued == 0 -> next_offset++
    :: else
    fi
}

active proctype shard() {
    bool is_counted;   /* the attempt was committed before the handler ran */
    do
    :: completed + dead == MESSAGES -> break
    :: else ->
       if
       :: attempts == ATTEMPTS -> d_step { dead++; attempts = 0 }
       :: else ->
          is_counted = starts >= STARTS;
          if
          :: is_counted -> d_step { take_message(); attempts++ }
          :: else
          fi;
          if
          :: d_step { take_message(); completed++; attempts = 0; starts = 0 }   /* it returns */
          :: d_step { take_message(); attempts = attempts + !is_counted }       /* it throws */
          :: starts = (starts < STARTS -> starts + 1 : starts)   /* another host takes over */
          fi
       fi;
       assert(queued >= 0 && next_offset <= MESSAGES)
    od
}

ltl nothing_lost { eventually (completed + dead == MESSAGES) }
