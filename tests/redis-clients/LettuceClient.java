import io.lettuce.core.ReadFrom;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.masterreplica.MasterReplica;
import io.lettuce.core.pubsub.RedisPubSubAdapter;

class LettuceClient {
  public static void main(String[] args) throws InterruptedException {
    var uri = RedisURI.create("redis-sentinel://" + args[1] + "@127.0.0.1:" + args[0] + "#db");
    var client = RedisClient.create(uri);
    // Spring Boot opens this kind of connection, unless it is told to read from replicas.
    var writer = client.connect().sync();
    var reader = MasterReplica.connect(client, StringCodec.UTF8, uri);
    reader.setReadFrom(ReadFrom.REPLICA);
    var subscriber = client.connectPubSub();
    subscriber.addListener(new RedisPubSubAdapter<>() {
      @Override
      public void message(String channel, String text) {
        System.out.println("heard " + text);
      }
    });
    subscriber.sync().subscribe("news");
    for (var last = ""; ; Thread.sleep(100)) {
      try {
        writer.incr("lettuce");
        var line = "read " + reader.sync().get("news");
        if (!line.equals(last)) System.out.println(line);
        last = line;
      } catch (RedisException error) {
        System.err.println(error.getMessage());
      }
    }
  }
}
