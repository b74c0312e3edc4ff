// The cart of docs/start/cart.md: java Cart.java NODE USER [add ITEM COUNT | remove ITEM]

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import eddy.EddyClient;
import eddy.Entry;
import eddy.Key;

JsonObject merge(Entry entry) {
  JsonObject cart = new JsonObject();
  for (String sibling : entry.texts()) {
    JsonParser.parseString(sibling).getAsJsonObject().asMap().forEach((id, line) ->
        cart.asMap().merge(id, line, (known, other) -> known.isJsonNull() ? known : other));
  }
  return cart;
}

String itemOf(JsonElement line) {
  return line.isJsonNull() ? "" : line.getAsJsonArray().get(0).getAsString();
}

void main(String[] words) {
  Key key = Key.of("carts", words[1]);
  String newId = UUID.randomUUID().toString();
  try (EddyClient client = EddyClient.builder(words[0]).build()) {
    if (words.length > 2) {
      client.update(key, entry -> {
        JsonObject cart = merge(entry);
        if (words[2].equals("add")) {
          JsonArray line = new JsonArray();
          line.add(words[3]);
          line.add(Integer.valueOf(words[4]));
          cart.add(newId, line);
        } else {
          cart.asMap().replaceAll((_, line) -> itemOf(line).equals(words[3]) ? JsonNull.INSTANCE : line);
        }
        return cart.toString().getBytes(StandardCharsets.UTF_8);
      });
    }
    Map<String, Integer> totals = new TreeMap<>();
    merge(client.get(key)).asMap().values().stream().filter(JsonElement::isJsonArray)
        .forEach(line -> totals.merge(itemOf(line), line.getAsJsonArray().get(1).getAsInt(), Integer::sum));
    IO.println(totals.isEmpty() ? "empty"
        : totals.entrySet().stream().map(total -> total.getValue() + " " + total.getKey()).collect(Collectors.joining(", ")));
  }
}
