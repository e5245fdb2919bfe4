import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.temporal.Temporal;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.types.Row;
import org.apache.flink.types.RowKind;
import org.apache.flink.util.CloseableIterator;
import org.apache.flink.util.ExceptionUtils;

/**
 * Runs each line of the input as Flink SQL, and answers with a line of JSON that has the final "rows" or an "error".
 * The arguments are Flink's settings, as NAME=VALUE.
 */
public class FlinkReader {
  public static void main(String[] settings) throws Exception {
    TableEnvironment flink = TableEnvironment.create(EnvironmentSettings.inStreamingMode());
    for (String setting : settings) {
      String[] parts = setting.split("=", 2);
      flink.getConfig().set(parts[0], parts[1]);
    }
    ObjectMapper json = new ObjectMapper();
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String statement; (statement = input.readLine()) != null; ) {
      System.out.write(json.writeValueAsBytes(answer(flink, statement)));
      System.out.println();
    }
  }

  private static Map<String, Object> answer(TableEnvironment flink, String statement) {
    List<Object> rows = new ArrayList<>();
    try (CloseableIterator<Row> changes = flink.executeSql(statement).collect()) {
      while (changes.hasNext()) {
        Row change = changes.next();
        if (change.getKind() == RowKind.INSERT || change.getKind() == RowKind.UPDATE_AFTER) {
          rows.add(plain(change));
        } else if (!rows.remove(plain(change))) {
          return Map.of("error", "Flink retracts a row that it has not emitted: " + change);
        }
      }
    } catch (Exception error) {
      return Map.of("error", ExceptionUtils.stringifyException(error));
    }
    return Map.of("rows", rows);
  }

  /** Converts to values that compare by content and have a form in JSON. Blobs are written as in CQL. */
  private static Object plain(Object value) {
    if (value instanceof Row row) {
      if (row.getFieldNames(true) == null) return row.toString(); // The "OK" of a CREATE.
      Map<String, Object> fields = new TreeMap<>();
      row.getFieldNames(true).forEach(name -> fields.put(name, plain(row.getField(name))));
      return fields;
    }
    if (value instanceof Map<?, ?> map) {
      Map<String, Object> entries = new TreeMap<>();
      map.forEach((key, element) -> entries.put(key.toString(), plain(element)));
      return entries;
    }
    if (value instanceof Object[] array) return Arrays.stream(array).map(FlinkReader::plain).toList();
    if (value instanceof byte[] bytes) return "0x" + HexFormat.of().formatHex(bytes);
    return value instanceof Temporal ? value.toString() : value;
  }
}
