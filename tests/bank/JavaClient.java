// The Java driver with its default policies; see clients.py.
import com.datastax.oss.driver.api.core.AllNodesFailedException;
import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.DriverTimeoutException;
import com.datastax.oss.driver.api.core.cql.PreparedStatement;
import com.datastax.oss.driver.api.core.servererrors.BootstrappingException;
import com.datastax.oss.driver.api.core.servererrors.InvalidQueryException;
import com.datastax.oss.driver.api.core.servererrors.OverloadedException;
import com.datastax.oss.driver.api.core.servererrors.UnavailableException;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.util.Arrays;
import java.util.List;
import java.util.function.Supplier;

public class JavaClient {
  public static void main(String[] arguments) throws InterruptedException {
    var builder = CqlSession.builder().addContactPoint(new InetSocketAddress(arguments[0], 9042));
    try (CqlSession session = patiently(builder.withLocalDatacenter("datacenter1")::build)) {
      List<PreparedStatement> statements =
          patiently(() -> Arrays.stream(arguments).skip(1).map(session::prepare).toList());
      System.out.println("ready");
      new BufferedReader(new InputStreamReader(System.in)).lines()
          .forEach(line -> execute(session, statements, line.split(" ")));
    }
  }

  // Repeats a step of the setup, because the default timeouts are short for a busy machine.
  static <T> T patiently(Supplier<T> step) throws InterruptedException {
    for (; ; Thread.sleep(1000)) {
      try {
        return step.get();
      } catch (AllNodesFailedException | DriverTimeoutException error) {
        System.err.println(error);
      }
    }
  }

  static void execute(CqlSession session, List<PreparedStatement> statements, String[] words) {
    Object[] values = Arrays.stream(words).skip(3).map(Integer::valueOf).toArray();
    session.executeAsync(statements.get(Integer.parseInt(words[2])).bind(values)).whenComplete((result, error) -> {
      String outcome = error == null
          ? (result.wasApplied() ? "success" : "false") + " from " + result.getExecutionInfo().getCoordinator().getEndPoint()
          : (isRefusal(error) ? "refused " : "unknown ") + error.toString().replaceAll("\\s+", " ");
      System.out.println(words[0] + " " + outcome);
    });
  }

  static boolean isRefusal(Throwable error) {
    if (error instanceof AllNodesFailedException all) {
      return all.getAllErrors().values().stream().flatMap(List::stream).allMatch(JavaClient::isRefusal);
    }
    return error instanceof UnavailableException || error instanceof OverloadedException
        || error instanceof InvalidQueryException || error instanceof BootstrappingException;
  }
}
