// The gRPC API from Java, with the generated stubs alone. In the directory of pom.xml:
//
//   mvn -q compile dependency:copy-dependencies
//   java --enable-native-access=ALL-UNNAMED -cp 'target/classes:target/dependency/*' Readings 127.0.0.1:9043 readings
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.reflect.TypeToken;
import com.google.protobuf.ByteString;
import io.grpc.ChannelCredentials;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.TlsChannelCredentials;
import io.grpc.protobuf.StatusProto;
import tholos.v1.TholosGrpc;
import tholos.v1.TholosOuterClass.BatchRequest;
import tholos.v1.TholosOuterClass.ErrorDetail;
import tholos.v1.TholosOuterClass.ExecuteRequest;
import tholos.v1.TholosOuterClass.PrepareRequest;
import tholos.v1.TholosOuterClass.RowsPage;
import tholos.v1.TholosOuterClass.Value;
import tholos.v1.TholosOuterClass.Values;

ManagedChannel channel;
String keyspace;

void main(String[] arguments) throws IOException {
  if (arguments.length != 2) {
    System.err.println("usage: Readings HOST:PORT KEYSPACE");
    System.exit(2);
  }
  channel = Grpc.newChannelBuilder(arguments[0], credentials()).defaultServiceConfig(serviceConfig()).build();
  keyspace = arguments[1];
  try {
    run();
  } finally {
    channel.shutdownNow();
  }
}

void run() throws IOException {
  execute(query("CREATE KEYSPACE IF NOT EXISTS " + keyspace + " WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}"));
  execute(query("CREATE TABLE IF NOT EXISTS readings "
      + "(sensor text, number int, value double, tags set<text>, PRIMARY KEY (sensor, number))"));

  var prepare = PrepareRequest.newBuilder().setQuery("INSERT INTO readings (sensor, number, value, tags) VALUES (?, ?, ?, ?)");
  ByteString insert = tholos().prepare(prepare.setKeyspace(keyspace).build()).getId();
  var tags = Value.newBuilder().setList(Values.newBuilder().addValues(value("indoor")).addValues(value("new"))).build();
  execute(ExecuteRequest.newBuilder().setPreparedId(insert).addAllValues(List.of(value("single"), value(1), value(21.5), tags)));
  execute(ExecuteRequest.newBuilder().setPreparedId(insert).setRawValues(raw("single", 2, 21.5)));
  IO.println("values: " + count("single") + " rows");

  var noTags = Value.getDefaultInstance(); // A Value without a kind is null.
  var batch = BatchRequest.newBuilder().setKeyspace(keyspace);
  for (int number = 0; number < 10; number++) {
    batch.addStatementsBuilder().setPreparedId(insert).addAllValues(List.of(value("batch"), value(number), value((double) number), noTags));
  }
  tholos().batch(batch.build());
  IO.println("batch: " + count("batch") + " rows");

  var select = query("SELECT number FROM readings WHERE sensor = 'batch'").setPageSize(3);
  int pages = 0;
  do {
    select.setPagingState(execute(select).getPagingState());
    pages++;
  } while (!select.getPagingState().isEmpty());
  IO.println("pages: " + pages);

  try {
    execute(query("SELECT nothing FROM readings"));
  } catch (StatusRuntimeException error) {
    var details = StatusProto.fromThrowable(error).getDetailsList();
    if (details.isEmpty()) throw error; // The errors of gRPC itself have no ErrorDetail.
    var detail = details.getFirst().unpack(ErrorDetail.class);
    IO.println("error: %s at %d:%d".formatted(detail.getKind(), detail.getLine(), detail.getColumn()));
  }
}

/// A stub for one call. Its deadline runs from now, so a stub that is kept would fail every call after 10 seconds.
TholosGrpc.TholosBlockingStub tholos() {
  return TholosGrpc.newBlockingStub(channel).withDeadlineAfter(Duration.ofSeconds(10));
}

RowsPage execute(ExecuteRequest.Builder request) {
  return tholos().execute(request.setKeyspace(keyspace).build()).getRows();
}

long count(String sensor) {
  var named = Value.newBuilder().setName("sensor").setText(sensor);
  return execute(query("SELECT count(*) FROM readings WHERE sensor = :sensor").addValues(named)).getRows(0).getValues(0).getBigint();
}

ExecuteRequest.Builder query(String text) { return ExecuteRequest.newBuilder().setQuery(text); }
Value value(String text) { return Value.newBuilder().setText(text).build(); }
Value value(int number) { return Value.newBuilder().setInt(number).build(); }
Value value(double number) { return Value.newBuilder().setDouble(number).build(); }

/// All values of the INSERT, each as its length (4 bytes, big-endian; -1 null, -2 unset) and its bytes. The tags are unset.
ByteString raw(String sensor, int number, double value) throws IOException {
  var bytes = ByteString.newOutput();
  var out = new DataOutputStream(bytes);
  byte[] text = sensor.getBytes(UTF_8);
  out.writeInt(text.length);
  out.write(text);
  out.writeInt(Integer.BYTES);
  out.writeInt(number);
  out.writeInt(Double.BYTES);
  out.writeDouble(value);
  out.writeInt(-2);
  return bytes.toByteString();
}

/// The published service config, which pom.xml puts on the class path. gRPC needs its numbers as Doubles, and Gson reads them so.
Map<String, ?> serviceConfig() throws IOException {
  try (var json = new InputStreamReader(getClass().getResourceAsStream("/tholos/v1/service_config.json"), UTF_8)) {
    return new Gson().fromJson(json, new TypeToken<Map<String, Object>>() {});
  }
}

/// With TLS, and as the role that the certificate names, if there is a directory of `tholos certificates client`.
ChannelCredentials credentials() throws IOException {
  String directory = System.getenv("THOLOS_CERTIFICATES");
  if (directory == null || directory.isEmpty()) return InsecureChannelCredentials.create();
  return TlsChannelCredentials.newBuilder()
      .trustManager(new File(directory, "ca.crt"))
      .keyManager(new File(directory, "client.crt"), new File(directory, "client.key"))
      .build();
}
