import {
  crossedChoices,
  crossedChoicesOfOneSide,
  keepThenCut,
  keepThenKill,
  restartsOnBothSides,
  restartWhileWaiting,
  threeSides,
} from './choices.js';
import { clockBehind, cutDuringCopy } from './joins.js';
import { deletesOnThreeSides, renamedRestarts, rollingRestartInCut, sideRestartedInCut } from './restarts.js';
import type { Scenario } from './scenario.js';
import { blockedAcrossCut, shortCut } from './short-cut.js';

export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  'side-restarted-in-cut': sideRestartedInCut,
  'rolling-restart-in-cut': rollingRestartInCut,
  'deletes-on-three-sides': deletesOnThreeSides,
  'crossed-choices': crossedChoices,
  'crossed-choices-of-one-side': crossedChoicesOfOneSide,
  'keep-then-kill': keepThenKill,
  'keep-then-cut': keepThenCut,
  'restart-while-waiting': restartWhileWaiting,
  'restarts-on-both-sides': restartsOnBothSides,
  'three-sides': threeSides,
  'short-cut': shortCut,
  'blocked-across-cut': blockedAcrossCut,
  'renamed-restarts': renamedRestarts,
  'clock-behind': clockBehind,
  'cut-during-copy': cutDuringCopy,
};
