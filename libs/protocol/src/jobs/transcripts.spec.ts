/** Replays the histories in `transcripts`: one job that is due every ten seconds, and where it runs. */
import { join } from 'node:path';
import { durationOf, replaysTranscripts } from '../transcript.fixture.js';
import { JobCluster } from './cluster.fixture.js';
import type { CronGuarantee, MissedTicks } from './cron-record.js';

class Player {
  private cluster = new JobCluster();

  play(command: string, args: readonly string[]): readonly string[] {
    this.act(command, args);
    return this.cluster.events.splice(0);
  }

  private act(command: string, args: readonly string[]): void {
    const { cluster } = this;
    const [first = ''] = args;
    switch (command) {
      case 'job':
        this.cluster = new JobCluster(first as MissedTicks, args[1] as CronGuarantee | undefined);
        return;
      case 'nodes':
        for (const name of args) cluster.join(name);
        return;
      case 'lead':
        return cluster.lead(first);
      case 'no-leader':
        return cluster.lead(undefined);
      case 'crash':
        return cluster.crash(first);
      case 'ask':
        return cluster.ask();
      case 'work':
        cluster.workMs = durationOf(first);
        return;
      case 'clocks':
        cluster.offsetMs += durationOf(first);
        return;
      case 'writes':
        cluster.writes = first as typeof cluster.writes;
        return;
      case 'wait':
        return cluster.pass(durationOf(first));
      default:
        throw new Error(`no command ${command}`);
    }
  }
}

describe('a job produces the expected output of', () => {
  replaysTranscripts(join(__dirname, 'transcripts'), () => {
    const player = new Player();
    return (command, args) => player.play(command, args);
  });
});
