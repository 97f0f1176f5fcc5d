// What the functions of the package `backup` need of their platform.
import { createNodeClock, createNodeRandom } from '@reknit/runtime/node';

export const ON_NODE = { clock: createNodeClock(), random: createNodeRandom() };
