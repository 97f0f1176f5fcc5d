export { fetchOutbound } from './fetch-outbound.js';
export { NoRouteError } from './outbound-request.js';
