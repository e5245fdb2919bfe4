// Writes at QUORUM until standard input ends; see ../moving_test.py.
import com.datastax.oss.driver.api.core.ConsistencyLevel;
import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.DriverException;
import com.datastax.oss.driver.api.core.metadata.NodeState;
import java.net.InetSocketAddress;
import java.util.concurrent.FutureTask;
import java.util.stream.Collectors;

public class Writer {
  public static void main(String[] arguments) throws InterruptedException {
    var builder = CqlSession.builder().addContactPoint(new InetSocketAddress(arguments[0], 9042));
    try (CqlSession session = builder.withLocalDatacenter("datacenter1").build()) {
      var input = new FutureTask<>(System.in::readAllBytes);
      new Thread(input).start();
      var insert = session.prepare("INSERT INTO k.t (driver, id) VALUES ('java', ?)");
      int written = 0;
      int failed = 0;
      System.out.println("started");
      for (; !input.isDone(); Thread.sleep(20)) {
        try {
          session.execute(insert.bind(written).setConsistencyLevel(ConsistencyLevel.QUORUM).setIdempotent(true));
          written++;
        } catch (DriverException error) {
          failed++;
          System.err.println(error);
        }
      }
      String hosts = session.getMetadata().getNodes().values().stream()
          .filter(node -> node.getState() == NodeState.UP)
          .map(node -> ((InetSocketAddress) node.getEndPoint().resolve()).getAddress().getHostAddress())
          .sorted().collect(Collectors.joining(" "));
      System.out.println(written + " " + failed + " " + hosts);
    }
  }
}
