// The texts about how a service treats its clients.
export const CLIENTS = {
  'clients.none-served-since': 'no client has been served since',
  'component.serving': 'serving',
  'instance.fails-clients': '{reason}',
} as const;
