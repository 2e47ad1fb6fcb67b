import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Election;
import io.etcd.jetcd.election.LeaderResponse;
import io.etcd.jetcd.election.NoLeaderException;
import io.etcd.jetcd.election.NotLeaderException;
import io.etcd.jetcd.support.Observers;
import java.net.URLClassLoader;
import java.util.Arrays;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * jetcd's locks and elections, which are calls of the server: who is next when the process of a holder is killed, and when a leader loses
 * its lease.
 */
public final class Locks {
  private static final ByteSequence LOCK = Client.bytes("clients/java/lock");
  private static final ByteSequence CHIEF = Client.bytes("clients/java/chief");
  /** Of the process that is killed, in seconds. */
  private static final long SHORT_TTL = 3;
  private static final long LONG_TTL = 60;

  /** What the process does that is killed. It ends with its parent, too. */
  public static void main(String[] args) throws Exception {
    var client = io.etcd.jetcd.Client.builder().endpoints("http://" + args[0]).build();
    var lease = lease(client, SHORT_TTL);
    client.getLeaseClient().keepAlive(lease, Observers.observer(_ -> {}));
    client.getLockClient().lock(LOCK, lease).get();
    System.out.println("held");
    System.in.read();
    System.exit(0);
  }

  static void walk(io.etcd.jetcd.Client client, String address) throws Exception {
    var holder = startHolder(address);
    var held = holder.inputReader().readLine();
    Client.check("held".equals(held), "the holder has the lock", held);
    holder.destroyForcibly();

    var locks = client.getLockClient();
    var lock = locks.lock(LOCK, lease(client, LONG_TTL)).get(20, TimeUnit.SECONDS);
    var next = locks.lock(LOCK, lease(client, LONG_TTL));
    elections(client);
    Client.check(!next.isDone(), "a lock has one holder");
    locks.unlock(lock.getKey()).get(10, TimeUnit.SECONDS);
    locks.unlock(next.get(10, TimeUnit.SECONDS).getKey()).get(10, TimeUnit.SECONDS);
  }

  private static void elections(io.etcd.jetcd.Client client) throws Exception {
    var election = client.getElectionClient();
    var lease = lease(client, LONG_TTL);
    var first = election.campaign(CHIEF, lease, Client.bytes("first")).get(10, TimeUnit.SECONDS).getLeader();
    var seen = new LinkedBlockingQueue<String>();
    election.observe(CHIEF, listener(seen));
    Client.check("first".equals(seen.poll(10, TimeUnit.SECONDS)), "observe");
    var second = election.campaign(CHIEF, lease(client, LONG_TTL), Client.bytes("second"));
    client.getLeaseClient().revoke(lease).get(10, TimeUnit.SECONDS);
    var leader = second.get(10, TimeUnit.SECONDS).getLeader();
    Client.check("second".equals(seen.poll(10, TimeUnit.SECONDS)), "the next one leads");
    var refused = causeOf(election.proclaim(first, Client.bytes("first again")));
    Client.check(refused instanceof NotLeaderException, "who has lost its lease proclaims nothing", refused);
    election.proclaim(leader, Client.bytes("news")).get(10, TimeUnit.SECONDS);
    Client.check("news".equals(seen.poll(10, TimeUnit.SECONDS)), "proclaim");
    election.resign(leader).get(10, TimeUnit.SECONDS);
    var nobody = causeOf(election.leader(CHIEF));
    Client.check(nobody instanceof NoLeaderException, "nobody leads", nobody);
  }

  private static long lease(io.etcd.jetcd.Client client, long ttl) throws Exception {
    return client.getLeaseClient().grant(ttl).get(10, TimeUnit.SECONDS).getID();
  }

  private static Throwable causeOf(Future<?> refused) throws Exception {
    try {
      refused.get(10, TimeUnit.SECONDS);
      return null;
    } catch (ExecutionException error) {
      return error.getCause();
    }
  }

  /** With the classes of this process: Maven loads them by itself. */
  private static Process startHolder(String address) throws Exception {
    var classes = Locks.class.getClassLoader() instanceof URLClassLoader loader
        ? Arrays.stream(loader.getURLs()).map(url -> url.getPath()).collect(Collectors.joining(":"))
        : System.getProperty("java.class.path");
    var java = System.getProperty("java.home") + "/bin/java";
    // Quick to start.
    return new ProcessBuilder(java, "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classes, "Locks", address)
        .redirectError(ProcessBuilder.Redirect.DISCARD).start();
  }

  private static Election.Listener listener(LinkedBlockingQueue<String> seen) {
    return new Election.Listener() {
      @Override
      public void onNext(LeaderResponse response) {
        seen.add(response.getKv().getValue().toString());
      }

      @Override
      public void onError(Throwable error) {}

      @Override
      public void onCompleted() {}
    };
  }
}
