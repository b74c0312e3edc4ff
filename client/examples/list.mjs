// A shopping list that several people change, also where there is no network:
//
//   node list.mjs FILE add milk            changes the copy in FILE
//   node list.mjs FILE remove milk
//   node list.mjs FILE show
//   node list.mjs FILE sync NODES NAME     merges it with that of the cluster, and keeps the result
//
// A list is a set of lines, "+ ID ITEM" and "- ID", and merging takes all lines of both copies: whoever comes when, all get
// the same list. It needs `npm install eddy-client` (client/javascript).
import { randomUUID } from "node:crypto";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { Client } from "eddy-client";

const linesOf = (text) => String(text).split("\n").filter(Boolean);
const merge = (copies) => [...new Set(copies.flatMap(linesOf))].sort().join("\n");

function itemsOf(list) {
  const lines = linesOf(list);
  const removed = new Set(lines.filter((line) => line.startsWith("- ")).map((line) => line.slice(2)));
  return lines
    .filter((line) => line.startsWith("+ "))
    .map((line) => ({ id: line.split(" ")[1], item: line.split(" ").slice(2).join(" ") }))
    .filter(({ id }) => !removed.has(id));
}

const [file, verb, ...words] = process.argv.slice(2);
let list = file && existsSync(file) ? readFileSync(file, "utf8") : "";
if (verb === "add" && words.length > 0) {
  list = merge([list, `+ ${randomUUID()} ${words.join(" ")}`]);
} else if (verb === "remove" && words.length > 0) {
  const gone = itemsOf(list).filter(({ item }) => item === words.join(" "));
  list = merge([list, ...gone.map(({ id }) => `- ${id}`)]);
} else if (verb === "sync" && words.length === 2) {
  const client = new Client(words[0]);
  await client.update("lists", words[1], (copies) => (list = merge([list, ...copies])));
  client.close();
} else if (verb !== "show") {
  console.error("usage: list.mjs FILE add|remove ITEM, FILE show, or FILE sync NODES NAME");
  process.exit(2);
}
writeFileSync(`${file}.new`, list);
renameSync(`${file}.new`, file);
if (verb === "show" || verb === "sync") {
  for (const item of itemsOf(list).map(({ item }) => item).sort()) console.log(item);
}
