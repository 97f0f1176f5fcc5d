// What the runtime shares with other adapters that read /proc or start Node.js. It holds no implementation of `Runtime`.
export { isHiddenProcess, noteProcessOfThisBoot } from './hidden-processes.js';
export { nodeProgram } from './own-node.js';
