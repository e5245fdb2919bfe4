/* A model of healing (docs/internals/healing.md), for the model checker SPIN. tests/healing/check runs it.
 *
 * Three replicas hold one value. It is written with any timestamp to any of them, and may then be deleted on any of them.
 * Hints, read repair, passes, purges and a copy of replica 0's directory happen at any time, and so do FAULTS faults.
 *
 *   kept      Healing never drops a value that was not deleted.
 *   deleted   A pass never brings a value back to a replica that has purged its tombstone, and has lost nothing since.
 *
 * A search with DELETES checks the second, and one without it the first.
 * Each exception is named DOUBT(...), and each rule RULE(...).
 *
 * Times are 1 to TIME_MAX, and one unit stands for the 50 seconds that a pass leaves out. There is one clock, which a fault
 * sets to any time, so two such faults give one node a wrong clock for one step. A pass is one step, unless a fault cuts it.
 * The model takes for granted that a loss is noticed before the next pass, and that hints expire before tombstones do.
 */

#define NEVER 0
#define MARKS (2 * FAULTS + 4)
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define IN(set, r) ((set) >> (r) & 1)

/* The command line defines each name below as 0 or 1. */
#define RULE(name) (RULE_##name)
#define DOUBT(name) (DOUBT_##name)
#define FAULT(name) (FAULT_##name && faults < FAULTS)

typedef Disk {
  bit has;              /* the value, perhaps under the tombstone */
  unsigned tombstone : 3;  /* its local deletion time */
  unsigned pass : 3;    /* the latest; purges go by it */
  unsigned proof : 3;   /* the highest */
  unsigned position : 4;   /* replica 0's progress mark in that pass */
  unsigned arrival : 3; /* the pass clock when the value was recorded */
  unsigned wrote : 3;   /* the highest wall time of a write, as a progress mark shows it */
  bit gap;
  bit new_file;         /* The value's file has data from after the latest pass. */
  /* No replica knows these. */
  unsigned arrived_late : 3;  /* when the value arrived, until a pass begins later than that */
  bit ledger_was_lost;  /* since the latest pass */
  bit ambiguous;        /* Its clock was ahead when the value arrived, or has fallen since. */
  bit purged;           /* It has purged the tombstone, and has lost nothing since. */
}
Disk disk[4];
#define COPY 3
byte pass_clock[3];

/* Only replica 0 restarts, so only it needs these. The second half of each array belongs to the copy. */
byte mark[2];
byte floors[2 * MARKS];  /* as the next, for the floor */
byte starts[2 * MARKS];  /* for each mark, the lowest pass clock of a start; TIME_MAX + 1: none */
unsigned kept_floor : 3;      /* It stays when the pass clock falls early. */
unsigned remembered : 4 = 1;  /* its highest mark, as its peers know it */
unsigned lost_from : 4;       /* It was rolled back to this mark, and has not noticed yet. */

unsigned now : 3 = 1;
unsigned latest : 3 = 1;  /* the highest that the clock has shown */
unsigned timestamp : 3;
unsigned faults : 3;
bit hint, deleted, copied;
bit was_lost;  /* A fault has taken the value from all replicas. */

hidden byte r, s, m, bound, lowest, lowest_floor, proven, highest, tomb;
hidden byte intact, holders, stale, doubted, over;
byte set;

#define LIVE(r) (disk[r].has && !disk[r].tombstone)
#define FLOOR(r) (r == 0 -> MAX(pass_clock[0], kept_floor) : pass_clock[r])
#define SERVES(r) (!disk[r].gap && (r != 0 || !lost_from))

inline receive(to, below) {
  if
  :: RULE(arrivals) && timestamp < below -> disk[to].arrival = (RULE(early_fall) -> pass_clock[to] : FLOOR(to))
  :: else
  fi;
  disk[to].has = 1; disk[to].arrived_late = MAX(now, disk[to].arrived_late); disk[to].new_file = POSITIONS_ONLY;
  disk[to].wrote = (to == 0 -> MAX(disk[to].wrote, now) : 0);
  disk[to].ambiguous = disk[to].ambiguous || pass_clock[to] > now
}

inline copy_disk(from, to) {
  disk[to].has = disk[from].has; disk[to].tombstone = disk[from].tombstone; disk[to].pass = disk[from].pass;
  disk[to].proof = disk[from].proof; disk[to].position = disk[from].position; disk[to].arrival = disk[from].arrival;
  disk[to].wrote = disk[from].wrote; disk[to].gap = disk[from].gap; disk[to].new_file = disk[from].new_file;
  disk[to].arrived_late = disk[from].arrived_late; disk[to].purged = 0;
  disk[to].ambiguous = disk[from].ambiguous; disk[to].ledger_was_lost = disk[from].ledger_was_lost;
  mark[to / COPY] = mark[from / COPY];
  for (m : 0 .. MARKS - 1) {
    starts[to / COPY * MARKS + m] = starts[from / COPY * MARKS + m]; floors[to / COPY * MARKS + m] = floors[from / COPY * MARKS + m]
  }
  skip
}

inline note_start(time) {
  starts[mark[0]] = MIN(starts[mark[0]], time);
  floors[mark[0]] = MIN(floors[mark[0]], MAX(time, kept_floor));
  mark[0]++;
  remembered = MAX(remembered, mark[0])
}

inline restart(forgets) {
  pass_clock[0] = MAX(now, disk[0].proof); kept_floor = 0;
  if
  :: RULE(start_after_mark) && now < disk[0].wrote -> pass_clock[0] = MAX(pass_clock[0], disk[0].wrote + 1)
  :: else
  fi;
  /* The clock is back at the very time of the last write, or of a timestamp that was in the future. */
  disk[0].ambiguous = disk[0].ambiguous || now < latest && (now == disk[0].wrote || timestamp > disk[0].wrote);
  bound = (forgets -> NEVER : pass_clock[0]); note_start(bound)
}

inline count_fault() {
  faults++;
  was_lost = was_lost || timestamp && !disk[0].has && !disk[1].has && !disk[2].has
}

/* Sets `stale` if no intact replica has the value, and each holder had it before a pass of an intact replica. */
inline judge() {
  intact = 0; holders = 0; tomb = 0; doubted = 0; highest = 0;
  for (r : 0 .. 2) {
    pass_clock[r] = MAX(pass_clock[r], now);
    intact = intact | (!disk[r].gap) << r;
    holders = holders | LIVE(r) << r;
    tomb = MAX(tomb, disk[r].tombstone);
    highest = MAX(highest, disk[r].proof)
  }
  stale = RULE(drop) && holders && !tomb && !(RULE(absent_from_intact) && holders & intact) && holders & ~intact;
  for (s : 0 .. 2) {
    bound = NEVER; proven = 0;
    for (r : 0 .. 2) {
      lowest = (IN(intact, r) || !RULE(intact_witness) -> disk[r].proof : NEVER); lowest_floor = lowest;
      if
      :: s == 0 && RULE(starts) ->
         for (m : disk[r].position .. MARKS - 1) { lowest = MIN(lowest, starts[m]); lowest_floor = MIN(lowest_floor, floors[m]) }
      :: else
      fi;
      proven = proven || (timestamp < lowest_floor || !RULE(older_than_pass)) && disk[s].arrival < lowest;
      bound = MAX(bound, lowest)
    }
    if
    :: IN(holders, s) && POSITIONS_ONLY -> stale = stale && bound && !disk[s].new_file
    :: IN(holders, s) && !POSITIONS_ONLY -> stale = stale && proven
    :: else -> stale = stale && (RULE(holders_only) || IN(intact, s) || disk[s].arrival < bound)
    fi;
    doubted = doubted || IN(holders, s) && (DOUBT(late_arrival) && disk[s].arrived_late ||
      DOUBT(lost_ledger) && disk[s].ledger_was_lost || DOUBT(ambiguous_clock) && disk[s].ambiguous)
  }
  doubted = doubted || DOUBT(no_pass_yet) && (intact & 6) == 0 && !disk[0].proof;
  kept = DELETES || !stale || DOUBT(lost_everywhere) && was_lost;
  assert(kept)
}

inline push(targets) {
  for (r : 0 .. 2) {
    if
    :: IN(targets, r) && tomb -> disk[r].tombstone = tomb
    :: IN(targets, r) && stale -> disk[r].has = 0
    :: IN(targets, r) && !tomb && !stale && holders && !disk[r].has ->
       stays_deleted = !disk[r].purged || doubted;
       assert(stays_deleted);
       /* What fills a gap needs no record, because the intact replicas have it. */
       bound = (disk[r].gap -> NEVER : (RULE(highest_proof_for_pushes) -> highest : disk[r].proof));
       receive(r, bound);
       disk[0].purged = 0; disk[1].purged = 0; disk[2].purged = 0
    :: else
    fi
  }
  skip
}

inline commit(targets) {
  for (r : 0 .. 2) {
    if
    :: IN(targets, r) ->
       disk[r].gap = 0; disk[r].pass = now;
       if
       :: now >= disk[r].proof || !RULE(proofs_only_rise) -> disk[r].proof = now; disk[r].position = (r == 0 -> 0 : mark[0])
       :: else
       fi;
       disk[r].arrival = (disk[r].arrival < disk[r].proof -> NEVER : disk[r].arrival)
    :: else
    fi
  }
  for (r : 0 .. COPY) {
    disk[r].arrived_late = (disk[r].arrived_late < now && targets == 7 -> NEVER : disk[r].arrived_late);
    disk[r].ledger_was_lost = disk[r].ledger_was_lost && (targets != 7 || now < latest);
    disk[r].new_file = 0
  }
  skip
}

/* Clears what cannot affect the property any more, so that states which differ only there are searched once. */
inline forget() {
  for (r : 0 .. COPY) {
    over = faults == FAULTS && (r == COPY || SERVES(0) && SERVES(1) && SERVES(2)) || r == COPY && !copied;
    if
    :: over || !DELETES -> disk[r].arrived_late = 0; disk[r].ledger_was_lost = 0; disk[r].ambiguous = 0
    :: else
    fi;
    if
    :: over -> disk[r].proof = 0; disk[r].position = 0; disk[r].arrival = 0; disk[r].new_file = 0
    :: else
    fi;
    if
    :: over && (r == 0 || r == COPY) ->
       mark[r / COPY] = 0; for (m : 0 .. MARKS - 1) { starts[r / COPY * MARKS + m] = 0; floors[r / COPY * MARKS + m] = 0 }
    :: else
    fi;
    if
    :: over && r == COPY -> disk[r].has = 0; disk[r].tombstone = 0; disk[r].pass = 0; disk[r].gap = 0
    :: else
    fi;
    disk[r].wrote = (over || faults == FAULTS -> 0 : disk[r].wrote);
    disk[r].pass = (DELETES -> disk[r].pass : 0)
  }
  latest = (DELETES -> latest : 0); was_lost = was_lost && !DELETES; set = 0
}

#define ANY_REPLICA if :: set = 0 :: set = 1 :: set = 2 fi
#define ANY_SET if :: set = 1 :: set = 2 :: set = 3 :: set = 4 :: set = 5 :: set = 6 :: set = 7 fi
hidden byte kept, stays_deleted;

active proctype cluster() {
  d_step {
    for (m : 1 .. MARKS - 1) { starts[m] = TIME_MAX + 1; floors[m] = TIME_MAX + 1 }
    mark[0] = 1; pass_clock[0] = 1; pass_clock[1] = 1; pass_clock[2] = 1
  }
  do
  :: atomic {
    if
    :: d_step { now < TIME_MAX -> now++; latest = MAX(latest, now); printf("the time is %d\n", now) }
    :: !timestamp -> select(set : 1 .. TIME_MAX); timestamp = set; ANY_SET;
       d_step {
         printf("a write with timestamp %d reaches the set %d\n", timestamp, set);
         for (r : 0 .. 2) { if :: IN(set, r) -> bound = FLOOR(r); receive(r, bound) :: else fi }
         hint = set != 7
       }
    :: DELETES && timestamp && !deleted -> ANY_SET;
       d_step {
         printf("a deletion reaches the set %d\n", set);
         highest = MAX(now, timestamp);
         for (r : 0 .. 2) { disk[r].tombstone = (IN(set, r) -> MAX(MAX(highest, disk[r].pass), pass_clock[r]) : 0) }
         deleted = 1
       }
    :: hint -> ANY_REPLICA;
       d_step { printf("a hint reaches %d\n", set); bound = FLOOR(set); receive(set, bound); hint = 0; was_lost = was_lost && copied }
    :: !deleted && (SERVES(0) && disk[0].has || SERVES(1) && disk[1].has || SERVES(2) && disk[2].has) -> ANY_REPLICA;
       d_step { if :: !disk[set].has -> printf("read repair reaches %d\n", set); bound = FLOOR(set); receive(set, bound) :: else fi }
    :: d_step { !lost_from -> printf("a pass\n"); judge(); push(7); commit(7) }
    :: deleted -> ANY_REPLICA;
       d_step {
         if
         :: disk[set].tombstone && disk[set].tombstone < MIN(disk[set].pass, now) && !disk[set].gap ->
            printf("%d purges\n", set); disk[set].has = 0; disk[set].tombstone = 0; hint = 0;
            disk[set].purged = SERVES(set)
         :: else
         fi
       }
    :: d_step { FAULT(rollback) && !copied && !lost_from -> printf("0 is copied\n"); copy_disk(0, COPY); copied = 1 }
    :: d_step {
         lost_from -> printf("0 notices its rollback\n");
         for (m : lost_from .. remembered) {
           starts[remembered] = (RULE(starts_after_loss) -> MIN(starts[remembered], starts[m]) : starts[remembered]);
           floors[remembered] = (RULE(starts_after_loss) -> MIN(floors[remembered], floors[m]) : floors[remembered])
         }
         remembered++; mark[0] = remembered; lost_from = 0; disk[0].gap = 1
       }
    :: d_step {
         pass_clock[0] > MAX(now, disk[0].proof) && !disk[0].gap && (faults < FAULTS || lost_from) -> printf("0's pass clock falls early\n");
         kept_floor = (RULE(floor_stays) -> FLOOR(0) : 0); pass_clock[0] = MAX(now, disk[0].proof);
         disk[0].ambiguous = disk[0].ambiguous || disk[0].arrival >= pass_clock[0];
         disk[0].arrival = MIN(disk[0].arrival, pass_clock[0]); note_start(pass_clock[0])
       }
    /* These are about another row, and change nothing under today's rules. */
    :: d_step {
         !RULE(rows) && timestamp && timestamp < pass_clock[0] ->
         printf("another row with the same timestamp reaches 0\n"); disk[0].arrival = pass_clock[0]
       }
    :: d_step { POSITIONS_ONLY -> printf("0 compacts the value's file with a new write\n"); disk[0].new_file = 1 }

    :: FAULT(clock) -> select(set : 1 .. TIME_MAX);
       d_step { now = set; latest = MAX(latest, now); printf("the clock steps to %d\n", now); count_fault() }
    :: d_step {
         FAULT(clock) && FLOOR(0) > now -> printf("0 believes the clock after an hour\n");
         pass_clock[0] = now; kept_floor = 0; disk[0].proof = MIN(disk[0].proof, now); disk[0].arrival = MIN(disk[0].arrival, now);
         bound = (RULE(fall_is_a_start) -> now : TIME_MAX + 1); note_start(bound); disk[0].ambiguous = 1; count_fault()
       }
    :: d_step { FAULT(crash) -> printf("0 restarts\n"); restart(0); count_fault() }
    :: FAULT(crash) && !lost_from -> ANY_SET;
       d_step { printf("a pass, whose commit reaches the set %d\n", set - 1); judge(); push(7); commit(set - 1); count_fault() }
    :: FAULT(crash) && !lost_from -> ANY_SET;
       d_step {
         judge();
         set = (RULE(intact_first) && set & ~intact -> set | intact : set);
         printf("a pass, whose rows reach the set %d\n", set); push(set); count_fault()
       }
    :: FAULT(damage) -> ANY_REPLICA;
       if
       :: printf("%d loses the value's file\n", set); disk[set].has = 0
       :: printf("%d loses the tombstone's file\n", set); disk[set].tombstone = 0
       fi;
       d_step { disk[set].gap = 1; disk[set].purged = 0; count_fault() }
    :: d_step {
         FAULT(rollback) && copied -> printf("0 is rolled back\n");
         copy_disk(COPY, 0); lost_from = mark[0]; restart(0); count_fault()
       }
    :: d_step {
         FAULT(ledger) && !disk[0].gap -> printf("0 loses its ledger\n");
         disk[0].pass = NEVER; disk[0].proof = NEVER; disk[0].arrival = NEVER; disk[0].purged = 0; disk[0].ledger_was_lost = 1;
         for (m : 0 .. MARKS - 1) { starts[m] = TIME_MAX + 1; floors[m] = TIME_MAX + 1 }
         restart(RULE(first_start_knows_nothing)); count_fault()
       }
    :: d_step {
         FAULT(move) && SERVES(0) && SERVES(1) && SERVES(2) -> printf("the range moves from 0 to a new node\n");
         disk[0].pass = NEVER; disk[0].proof = NEVER; disk[0].arrival = NEVER; disk[0].wrote = 0; copied = 0;
         for (m : 1 .. MARKS - 1) { starts[m] = TIME_MAX + 1; floors[m] = TIME_MAX + 1 }
         pass_clock[0] = now; kept_floor = 0; mark[0] = 1; remembered = 1;
         /* Position 0 lies before the first start. */
         disk[1].position = !RULE(participants_only); disk[2].position = !RULE(participants_only); starts[0] = NEVER; floors[0] = NEVER;
         if :: disk[0].has -> receive(0, TIME_MAX + 1) :: else fi;
         count_fault()
       }
    fi;
    d_step { forget() }
  }
  od
}
