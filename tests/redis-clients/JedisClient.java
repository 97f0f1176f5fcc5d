import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisPubSub;
import redis.clients.jedis.RedisSentinelClient;
import redis.clients.jedis.exceptions.JedisException;

class JedisClient {
  public static void main(String[] args) {
    var client = RedisSentinelClient.builder()
        .masterName("db")
        .sentinels(Set.of(new HostAndPort("127.0.0.1", Integer.parseInt(args[0]))))
        .clientConfig(DefaultJedisClientConfig.builder().password(args[1]).build())
        .build();
    repeat(() -> client.incr("jedis"));
    // Jedis leaves it to the application to subscribe again.
    repeat(() -> client.subscribe(new JedisPubSub() {
      @Override
      public void onMessage(String channel, String text) {
        System.out.println("heard " + text);
      }
    }, "news"));
  }

  static void repeat(Runnable work) {
    new Thread(() -> {
      for (; ; LockSupport.parkNanos(100_000_000)) {
        try {
          work.run();
        } catch (JedisException error) {
          System.err.println(error.getMessage());
        }
      }
    }).start();
  }
}
