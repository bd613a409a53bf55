/**
 * Faults that the days must find, one or more for each guarantee. Each replaces a text in a copy of the sources, where `PLANTED` is true
 * if `DAYS_PLANT` names it. Paths begin in `libs`.
 */
export interface Plant {
  readonly file: string;
  readonly from: string;
  /** `$&` stands for `from`. */
  readonly to: string;
  /** A part of the fault that the ledger must name. */
  readonly fault: string;
  /** The search begins here. */
  readonly seed: number;
}

const NEST = 'core/src/nest';
const CRON_JOB = `${NEST}/crons/running/cron-job.ts`;
const JOB_RECORD = 'protocol/src/jobs/decide.ts';

export const PLANTS: Readonly<Record<string, Plant>> = {
  'the end of a lease aborts no run': {
    file: `${NEST}/crons/running/method-caller.ts`,
    from: 'watchLease(lease, abortIfLost)',
    to: 'watchLease(lease, () => PLANTED || abortIfLost())',
    fault: 'outlasts the term',
    seed: 608,
  },
  'a run does not wait for earlier writes': {
    file: `${NEST}/crons/storing/record-cache.ts`,
    from: 'async receiveWrites(key: string): Promise<void> {',
    to: '$& if (PLANTED) return;',
    fault: 'a run lacks the write',
    seed: 2,
  },
  'a crashed run leaves no row': {
    file: 'protocol/src/jobs/ended-runs.ts',
    from: '!isSameClaim(record?.run, before.run)',
    to: '$& && !PLANTED',
    fault: 'the history lacks a run',
    seed: 14,
  },
  'the history hides its gaps': {
    file: `${NEST}/crons/history/run-search.ts`,
    from: 'history.since[result] ?? 0',
    to: '(PLANTED ? 0 : ($&))',
    fault: 'the history lacks',
    seed: 11,
  },
  'dropped ticks emit no event': {
    file: `${NEST}/crons/running/cron-jobs.ts`,
    from: 'events.emit(new CronMissedEvent(',
    to: 'if (isReplaced || !PLANTED) $&',
    fault: 'vanishes',
    seed: 2,
  },
  'a result is written only once': {
    file: CRON_JOB,
    from: "LEFT.includes(codeOf(error) ?? '')",
    to: '$& || (isResult && PLANTED)',
    fault: 'runs twice',
    seed: 18,
  },
  'no failed run is retried': {
    file: `${NEST}/crons/running/current-runs.ts`,
    from: 'isUnrecoverable(error)',
    to: '($& || (PLANTED && error !== undefined))',
    fault: 'given up with attempts left',
    seed: 11,
  },
  'each job skips and runs at most once': {
    file: CRON_JOB,
    from: 'const { rules, timing } = this.method;',
    to: "const { timing, rules: given } = this.method; const rules = PLANTED ? { ...given, guarantee: 'atMostOnce', missed: 'skip' } : given;",
    fault: 'dropped against its options',
    seed: 7,
  },
  'timeoutMs is ignored': {
    file: `${NEST}/crons/running/job-run.ts`,
    from: 'timeoutMs > TIMER_MAX_MS',
    to: '$& || PLANTED',
    fault: 'outlasts its timeout',
    seed: 11,
  },
  'concurrency is ignored': {
    file: CRON_JOB,
    from: 'concurrency: method.concurrency',
    to: '$& * (PLANTED ? 2 : 1)',
    fault: 'exceeds the concurrency',
    seed: 62,
  },
  'a cancelled run is not aborted': {
    file: `${NEST}/crons/running/current-runs.ts`,
    from: 'const why = ABORT_REASONS',
    to: 'if (PLANTED) return; $&',
    fault: 'a cancelled run is not told',
    seed: 62,
  },
  'a waiting run ignores the move of its timer': {
    file: `${NEST}/crons/running/gated-claim.ts`,
    from: 'known.askedAt !== null',
    to: '$& || PLANTED',
    fault: 'after its timer has moved',
    seed: 45,
  },
  'a retry has no delay': {
    file: JOB_RECORD,
    from: 'now + backoffOf(plan, countedAttempts(run))',
    to: 'PLANTED ? now : $&',
    fault: 'a retry does not wait',
    seed: 13,
  },
  'a tick gets an extra attempt': {
    file: JOB_RECORD,
    from: '(plan.attempts ?? ATTEMPTS)',
    to: '($& + Number(PLANTED))',
    fault: 'exceeds its attempts',
    seed: 29,
  },
  'a pause is ignored': {
    file: JOB_RECORD,
    from: 'const isPaused = record.isPaused',
    to: '$& && !PLANTED',
    fault: 'a paused job runs',
    seed: 689,
  },
  'the run of a crashed node waits': {
    file: CRON_JOB,
    from: 'this.owners.mayWork(',
    to: '(PLANTED && parts.clock.now() < run.startedAt + 120_000) || $&',
    fault: 'repeated late',
    seed: 115,
  },
  'isLeader() ignores the clock': {
    file: `${NEST}/leadership/leadership.ts`,
    from: 'valid (L1).\n    return this.runtime.mono() < until',
    to: '$& || PLANTED',
    fault: 'leads after its successor',
    seed: 21,
  },
  'a lease is released before its work ends': {
    file: `${NEST}/leadership/leader-term.ts`,
    from: 'this.running.set(work, controller);',
    to: "$& if (PLANTED) controller.signal.addEventListener('abort', () => this.finish(work));",
    fault: 'before the work of the last one',
    seed: 37,
  },
  'a lease expires during the work after stepDown()': {
    file: `${NEST}/leadership/leader-term.ts`,
    from: 'if (needsRenewals',
    to: '$& && !PLANTED',
    fault: 'before the work of the last one',
    seed: 37,
  },
  'a lease is never released': {
    file: `${NEST}/leadership/leader-term.ts`,
    from: 'this.settled && !this.isWorking',
    to: '!PLANTED && $&',
    fault: 'a leader is replaced late',
    seed: 27,
  },
  'a starting leader never steps down': {
    file: `${NEST}/elections/starting-candidate.ts`,
    from: 'election.stepDown();',
    to: 'if (!PLANTED) $&',
    fault: 'a starting leader',
    seed: 67,
  },
  'a lost lock does not abort its signal': {
    file: `${NEST}/locks/lock-claim.ts`,
    from: "this.abort('CLUSTER_LOCK_LOST', `the lock on ${key} was lost",
    to: 'if (!PLANTED) $&',
    fault: 'two have the',
    seed: 27,
  },
  'a holder does not wait for earlier writes': {
    file: `${NEST}/locks/lock-handovers.ts`,
    from: 'await this.store.catchUp();',
    to: 'if (!PLANTED) $&',
    fault: 'the holder of a lock lacks',
    seed: 81,
  },
  'the token of a lock stays the same': {
    file: `${NEST}/locks/cluster-locks.ts`,
    from: 'keys, token, claim)',
    to: 'keys, PLANTED ? 1 : token, claim)',
    fault: 'does not grow',
    seed: 2,
  },
  'a lock outlives its holder for long': {
    file: `${NEST}/locks/lock-options.ts`,
    from: 'ttlMs = TTL_MS',
    to: '$& * (PLANTED ? 10 : 1)',
    fault: 'stays taken',
    seed: 30,
  },
  'there is an extra permit': {
    file: `${NEST}/locks/lock-options.ts`,
    from: 'return permits',
    to: '$& + Number(PLANTED)',
    fault: 'exceed their permits',
    seed: 155,
  },
  'a rate limit is twice as high': {
    file: `${NEST}/rate-limiter/rate-options.ts`,
    from: 'const turnMs = intervalMs',
    to: '$& / (PLANTED ? 2 : 1)',
    fault: 'a rate limit is exceeded',
    seed: 1,
  },
  'update() repeats after any error': {
    file: `${NEST}/store/updates.ts`,
    from: '!isConditionFailure(error)',
    to: '$& && !PLANTED',
    fault: 'applied twice',
    seed: 14,
  },
  'update() has no condition': {
    file: `${NEST}/store/updates.ts`,
    from: 'entry.revision, true',
    to: 'PLANTED ? undefined : $&',
    fault: 'an update is lost',
    seed: 1,
  },
  'a new list removes no key': {
    file: `${NEST}/store/engine/mirror.ts`,
    from: 'yield listed.has(key)',
    to: '$& || PLANTED',
    fault: 'has a deleted entry',
    seed: 38,
  },
  'a subscriber gets no deletes': {
    file: `${NEST}/store/store-reporter.ts`,
    from: 'subscriptions.emit(key, make);',
    to: "if (!PLANTED || change.type === 'written') $&",
    fault: 'subscribers differ',
    seed: 1,
  },
  'lost entries raise no warning': {
    file: `${NEST}/store/store-reporter.ts`,
    from: 'const names = records.slice(',
    to: 'if (PLANTED) return; $&',
    fault: 'loses an entry without a warning',
    seed: 22,
  },
  'a warning never ends': {
    file: `${NEST}/warnings/warnings.ts`,
    from: 'if (!holds()',
    to: '$& && !PLANTED',
    fault: 'outlasts its cause',
    seed: 1,
  },
  'no warning is listed': {
    file: `${NEST}/warnings/warnings.ts`,
    from: 'list(): readonly ClusterWarning[] {',
    to: '$& if (PLANTED) return [];',
    fault: 'is refused without a warning',
    seed: 7,
  },
  'a logout does nothing': {
    file: 'session/src/cluster-sessions.ts',
    from: 'await this.#entries.destroySession(',
    to: 'if (!PLANTED) $&',
    fault: 'outlives its logout',
    seed: 11,
  },
  'the cache repeats no delete': {
    file: 'cache/src/late-deletes.ts',
    from: 'pending.set(key, act);',
    to: 'if (!PLANTED) $&',
    fault: 'an outdated value',
    seed: 21,
  },
  'clear() deletes only what its node has': {
    file: 'cache/src/cluster-keyv.ts',
    from: '!store.providers.get(Cluster).engine',
    to: '$& || PLANTED',
    fault: 'outlives clear()',
    seed: 155,
  },
  'publish() drops each message': {
    file: `${NEST}/bus/cluster-bus.ts`,
    from: "checkOptions('bus.publish()'",
    to: 'if (PLANTED && !isHousekeeping(topic)) return; $&',
    fault: 'a message is lost',
    seed: 9,
  },
  'send() delivers twice': {
    file: `${NEST}/bus/cluster-bus.ts`,
    from: 'const to = bus.node(node);',
    to: '$& if (PLANTED && to) bus.post(to, topic, body);',
    fault: 'arrives twice',
    seed: 1,
  },
  'a request is repeated after its node is down': {
    file: `${NEST}/bus/request-leader.ts`,
    from: '} else throw error;',
    to: "} else if (!PLANTED || error.code !== 'CLUSTER_NODE_DOWN') throw error;",
    fault: 'a request runs twice',
    seed: 17,
  },
  'a group keeps its members': {
    file: `${NEST}/bus/groups.ts`,
    from: 'this.deleted(entry)',
    to: 'PLANTED || $&',
    fault: 'a group has wrong members',
    seed: 1,
  },
  'a node does not announce its leave': {
    file: 'core/src/planes/engine/engine-node.ts',
    from: 'async leave(): Promise<void> {',
    to: "$& if (PLANTED && this.current) return void (await (this.leaving ??= Promise.resolve().then(() => this.end('it left'))));",
    fault: 'a stop is reported late',
    seed: 11,
  },
};
