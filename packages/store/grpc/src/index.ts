export { Call, type CallEnvironment, type CallWire } from './call.js';
export { type Deadline, Deadlines, type Expiring, TICK_MS } from './deadlines.js';
export { type MethodCounters, STATUS_NAMES } from './method-counters.js';
export { RequestBudget } from './request-budget.js';
export * from './server.js';
export { Ticker, type TickerClock } from './ticker.js';
