/** A real stage on an engine. It can also lose writes, and tells what passes through the lines. */
import type { Launch, Note } from '../story/notes.js';
import type { StageProcess } from '../story/stage.js';
import type { EngineWiring } from './engine-wiring.js';
import { RealStage } from './real-stage.js';

export class EngineStage extends RealStage {
  constructor(
    private readonly engine: EngineWiring,
    findProgram: (launch: Launch) => string,
  ) {
    super(engine, findProgram);
  }

  override launch(launch: Launch, write: (note: Note) => void): StageProcess {
    const { pid } = launch;
    const process = super.launch(launch, write);
    let noted = 0;
    return {
      ...process,
      send: (order) => {
        const connections = this.engine.countConnections(pid);
        if (connections !== noted) write({ type: 'wired', connections, at: this.now, pid });
        noted = connections;
        process.send(order);
      },
    };
  }

  cutReplica(): (() => void) | undefined {
    return this.engine.cutReplica();
  }

  meddle(how: string): Promise<unknown> {
    return this.engine.meddle(how);
  }

  countEngineBytes(): number {
    return this.engine.countBytes();
  }
}
