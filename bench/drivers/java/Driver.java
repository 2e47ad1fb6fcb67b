// The driver of jetcd for the suite clients. src/clients/protocol.ts describes its argument and its output.
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import com.google.gson.Gson;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.common.exception.ErrorCode;
import io.etcd.jetcd.common.exception.EtcdException;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.options.WatchOption;
import io.grpc.stub.StreamObserver;
import java.io.File;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Supplier;

public class Driver {
  record Tls(String authorityFile, String certFile, String keyFile) {}

  record Session(List<String> urls, String memberId) {
    boolean accepts(long servedBy) {
      return memberId.isEmpty() || memberId.equals(Long.toUnsignedString(servedBy));
    }
  }

  record Instance(String route, List<String> urls, long intervalMs, List<Session> sessions) {}

  record Job(Tls tls, String requestKey, String watchKey, long leaseSeconds, long limitMs, List<Instance> instances) {}

  record Observation(String route, String kind, int session, long atMs, long sentMs, String error) {}

  record Reporter(String route, int session) {
    void print(String kind, long sentMs, Throwable error) {
      String text = error == null ? "" : error.toString();
      System.out.println(JSON.toJson(new Observation(route, kind, session, System.currentTimeMillis(), sentMs, text)));
    }
  }

  static final Gson JSON = new Gson();
  static final ScheduledExecutorService TIMER = Executors.newSingleThreadScheduledExecutor();
  static Job job;

  public static void main(String[] arguments) throws Exception {
    job = JSON.fromJson(arguments[0], Job.class);
    Thread.setDefaultUncaughtExceptionHandler((_, error) -> {
      error.printStackTrace();
      System.exit(1);
    });
    for (Instance instance : job.instances) {
      for (int n = 0; n < instance.sessions.size(); n++) {
        Reporter reporter = new Reporter(instance.route, n);
        Session session = instance.sessions.get(n);
        // jetcd chooses the member of a stream, so streams are opened until one is on the wanted member.
        Client client = connect(session.urls);
        while (!keepAlive(client, session, reporter)) {
          client.close();
          client = connect(session.urls);
        }
        while (!watch(client, session, reporter)) continue;
      }
      sendRequests(instance);
    }
    System.in.readAllBytes();
    System.exit(0);
  }

  static Client connect(List<String> urls) throws Exception {
    Tls tls = job.tls;
    return Client.builder()
        .endpoints(urls.toArray(String[]::new))
        .sslContext(ssl -> ssl.trustManager(new File(tls.authorityFile)).keyManager(new File(tls.certFile), new File(tls.keyFile)))
        .build();
  }

  /** Reads until the round robin has connected to all members, and will choose the wanted one next. */
  static void turnTo(Client client, Session session) throws Exception {
    List<Long> members = new ArrayList<>();
    for (int count = session.urls.size(); ; ) {
      members.add(client.getKVClient().get(ByteSequence.from(job.watchKey, UTF_8)).get().getHeader().getMemberId());
      if (members.size() > count) members.removeFirst();
      if (Set.copyOf(members).size() == count && session.accepts(members.getFirst())) return;
    }
  }

  static boolean keepAlive(Client client, Session session, Reporter reporter) throws Exception {
    CompletableFuture<Boolean> isWanted = new CompletableFuture<>();
    turnTo(client, session);
    long id = client.getLeaseClient().grant(job.leaseSeconds).get().getID();
    turnTo(client, session);
    client.getLeaseClient().keepAlive(id, new StreamObserver<LeaseKeepAliveResponse>() {
      public void onNext(LeaseKeepAliveResponse response) {
        isWanted.complete(session.accepts(response.getHeader().getMemberId()));
        if (isWanted.join()) reporter.print("renewed", 0, null);
      }

      // After any other error, jetcd opens a new stream.
      public void onError(Throwable error) {
        if (error instanceof EtcdException known && known.getErrorCode() == ErrorCode.NOT_FOUND) lose(error);
      }

      // jetcd calls this when a TTL has passed without a renewal.
      public void onCompleted() {
        lose(null);
      }

      void lose(Throwable error) {
        isWanted.complete(false);
        if (isWanted.join()) reporter.print("leaseLost", 0, error);
      }
    });
    return isWanted.get();
  }

  static boolean watch(Client client, Session session, Reporter reporter) throws Exception {
    CompletableFuture<Boolean> isWanted = new CompletableFuture<>();
    Watch.Listener listener = Watch.listener(
        response -> {
          isWanted.complete(session.accepts(response.getHeader().getMemberId()));
          if (isWanted.join() && !response.getEvents().isEmpty()) reporter.print("event", 0, null);
        },
        error -> System.err.println("a watch reports " + error),
        () -> {
          isWanted.complete(false);
          if (isWanted.join()) reporter.print("watchEnded", 0, null);
        });
    WatchOption option = WatchOption.builder().withCreateNotify(true).build();
    Watch.Watcher watcher = client.getWatchClient().watch(ByteSequence.from(job.watchKey, UTF_8), option, listener);
    if (!isWanted.get()) watcher.close();
    return isWanted.get();
  }

  static void sendRequests(Instance instance) throws Exception {
    var kv = connect(instance.urls).getKVClient();
    ByteSequence key = ByteSequence.from(job.requestKey, UTF_8);
    Reporter reporter = new Reporter(instance.route, 0);
    List<Supplier<CompletableFuture<?>>> requests = List.of(() -> kv.put(key, key), () -> kv.get(key));
    for (var request : requests) {
      Runnable send = () -> {
        long sentMs = System.currentTimeMillis();
        request.get().orTimeout(job.limitMs, MILLISECONDS).whenComplete((_, error) -> reporter.print("request", sentMs, error));
      };
      Runnable sendSoon = () -> TIMER.schedule(send, ThreadLocalRandom.current().nextLong(instance.intervalMs), MILLISECONDS);
      TIMER.scheduleAtFixedRate(sendSoon, 0, instance.intervalMs, MILLISECONDS);
    }
  }
}
