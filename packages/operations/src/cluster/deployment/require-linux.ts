import { supervisionObstacle } from '@reknit/runtime/node';
import { OperationError } from '../../common/operation-error.js';

/** Returns this advice to start an agent, or, where none can run, what works instead. */
export function adviceToStart(advice: string): string {
  const obstacle = supervisionObstacle();
  return obstacle === undefined ? advice : `${obstacle.cause}; ${obstacle.cure}`;
}

/** Call it before anything is written for an agent. @throws OperationError where none can run */
export function requireLinux(): void {
  const obstacle = supervisionObstacle();
  if (obstacle !== undefined) throw new OperationError(obstacle.cause, obstacle.cure);
}
