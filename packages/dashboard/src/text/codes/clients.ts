// The Chinese texts about how a service treats its clients.
export const CLIENTS = {
  'clients.none-served-since': '此后没有任何客户端得到服务',
  'component.serving': '正在提供服务',
  'instance.fails-clients': '{reason}',
} as const;
