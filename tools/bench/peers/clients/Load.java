// The load of the Java client. tools/bench/peers/libraries.py describes its arguments and its output.

import eddy.EddyClient;
import eddy.Entry;
import eddy.Key;
import eddy.Operation;
import eddy.Result;

static final int VALUE_BYTES = 1000;

int repeat(int keys, double seconds, IntConsumer request) {
  long began = System.nanoTime();
  int requests = 0;
  do {
    request.accept(requests++);
  } while (System.nanoTime() - began < seconds * 1e9);
  IO.println(1e9 * requests * keys / (System.nanoTime() - began));
  return requests;
}

List<Entry> batch(EddyClient client, int keys, IntFunction<Operation> operation) {
  return client.batch(IntStream.range(0, keys).mapToObj(operation).toList()).stream().map(Result::get).toList();
}

void writeAndRead(EddyClient client, String prefix, int keys, double seconds) {
  byte[][] values = new byte[keys][VALUE_BYTES];
  Arrays.stream(values).forEach(new Random()::nextBytes);
  BiFunction<Integer, Integer, Key> name = (request, k) -> Key.of("values", prefix + request + "-" + k);
  int written = repeat(keys, seconds, request -> {
    if (keys == 1) {
      client.put(name.apply(request, 0), values[0]);
    } else {
      batch(client, keys, k -> Operation.put(name.apply(request, k), values[k]));
    }
  });
  repeat(keys, seconds, request -> {
    List<Entry> entries = keys == 1
        ? List.of(client.get(name.apply(request % written, 0)))
        : batch(client, keys, k -> Operation.get(name.apply(request % written, k)));
    if (!IntStream.range(0, keys).allMatch(k -> Arrays.equals(entries.get(k).value().orElseThrow(), values[k]))) {
      throw new IllegalStateException("a read has returned other values than were written");
    }
  });
}

void main(String[] words) {
  try (EddyClient client = EddyClient.builder(words[0].split(",")).build()) {
    for (String pass : List.of("warm-", "measured-")) {
      writeAndRead(client, words[1] + pass, Integer.parseInt(words[2]), Double.parseDouble(words[3]));
    }
  }
}
