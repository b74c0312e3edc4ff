// ---- Tables, read through DynamoDB's API. The section shows only while there are any.

const kTablesShown = 20;
const kItemsPerPage = 25;
const kItemColumnsMax = 12;
const kCellCharactersMax = 200;

// `shown`: the descriptions of the first tables whose names contain the filter. `matching`: the number of all those.
// `opened`: the parameters of the view of items.
const tables = {shown: [], matching: 0, opened: null};

const askTables = (operation, request) => retried(() =>
  ask('/', request, 10000, {'X-Amz-Target': `DynamoDB_20120810.${operation}`, 'Content-Type': 'application/x-amz-json-1.0'}));
const indexesOf = (described) => [...described.GlobalSecondaryIndexes ?? [], ...described.LocalSecondaryIndexes ?? []];
const keyNamesOf = (keyed) => keyed.KeySchema.map((key) => key.AttributeName);
const keyTypeOf = (described, name) => described.AttributeDefinitions.find((each) => each.AttributeName === name).AttributeType;
const keysInWords = (described, keyed) => keyNamesOf(keyed).map((name) => `${visible(name)} (${keyTypeOf(described, name)})`).join(', ');
const isBackfilling = () => tables.shown.some((described) => [described.EddyStream, ...indexesOf(described)].some((each) => each?.EddyBackfill));

async function loadTables() {
  const names = [];
  try {
    for (let page = {}; names.length === 0 || page.LastEvaluatedTableName;) {
      page = await askTables('ListTables', {ExclusiveStartTableName: page.LastEvaluatedTableName});
      if (page.TableNames.length === 0) break;
      names.push(...page.TableNames);
    }
  } catch (error) {
    return patch($('table-list'), whyNot(error));
  }
  $('tables').hidden = $('tables-link').hidden = names.length === 0;
  $('table-filter').hidden = names.length <= kTablesShown && !$('table-filter').name_part.value;
  const matching = names.filter((name) => name.includes($('table-filter').name_part.value));
  const described = new Map();
  // A table that has just been deleted, or that this user may not describe, is left out.
  await inParallel(matching.slice(0, kTablesShown), (name) =>
    askTables('DescribeTable', {TableName: name}).then((answer) => described.set(name, answer.Table), () => {}));
  tables.shown = matching.map((name) => described.get(name)).filter(Boolean);
  tables.matching = matching.length;
  showTables();
}

function showTables() {
  render($('table-list'), [tables, tables.shown.map(streamFiguresOf)], () => [
    table([['Table', 'name'], ['Keys', 'name'], ['Consistency'], ['Items', 'n'], ['Size', 'n'], ['Indexes'], ['Stream']], tables.shown.map(tableRow)),
    tables.matching > tables.shown.length && h('p', {class: 'quiet'}, `${count(tables.shown.length)} of ${plural(tables.matching, 'table')}.`)]);
}

function tableRow(described) {
  const opener = (name, index) => linkTo(addressOf('tables', {table: described.TableName, index: index?.IndexName}), {class: 'key', title: 'Show its items'}, name);
  const indexes = indexesOf(described).map((index) =>
    h('li', {}, opener(index.IndexName, index), ' ', h('small', {}, keysInWords(described, index)), index.EddyBackfill && backfillOf(index.EddyBackfill)));
  return [opener(described.TableName), keysInWords(described, described), described.EddyConsistency, count(described.ItemCount),
    bytes(described.TableSizeBytes), indexes.length > 0 ? h('ul', {}, indexes) : '–', described.EddyStream ? streamOf(described) : '–'];
}

function streamFiguresOf(described) {
  const stream = seen.status?.streams?.find((each) => each.table === described.TableName);
  if (!stream) return null;
  const delay = stream.delay_ms < 1000 ? 'under 1 s' : lasting(Math.round(stream.delay_ms / 1000));
  return `delay ${delay}, ${bytes(stream.bytes)}`;
}

function streamOf(described) {
  const {Status: status, EddyBackfill: backfill} = described.EddyStream;
  return h('div', {}, (status === 'ENABLED' ? described.StreamSpecification.StreamViewType : status).toLowerCase(), ' ',
    h('small', {}, streamFiguresOf(described)), backfill && backfillOf(backfill));
}

function backfillOf({Percent: percent, Items: items, WaitsFor: waitsFor = []}) {
  if (waitsFor.length > 0) return h('p', {class: 'wrong'}, `The backfill waits for ${waitsFor.join(', ')}.`);
  return h('p', {class: 'backfill'}, h('progress', {max: 100, value: percent, 'aria-label': 'Backfill'}),
    h('small', {}, `backfill at ${percent} %, ${plural(items, 'item')}`));
}

// Numbers stay text, because they have up to 38 digits.
function attributeText(attribute, nested = false) {
  const [[type, value]] = Object.entries(attribute);
  if (type === 'M') return `{${Object.entries(value).map(([name, each]) => `${JSON.stringify(name)}: ${attributeText(each, true)}`).join(', ')}}`;
  if (type === 'L') return `[${value.map((each) => attributeText(each, true)).join(', ')}]`;
  if (Array.isArray(value)) return `{${value.map((each) => attributeText({[type[0]]: each}, true)).join(', ')}}`;
  if (type === 'S') return nested ? JSON.stringify(value) : value;
  if (type === 'B') return `base64:${value}`;
  return type === 'NULL' ? 'null' : String(value);
}

function itemsTable(items, keyNames) {
  const names = [...new Set([...keyNames, ...items.flatMap(Object.keys).sort()])];
  const own = names.slice(0, kItemColumnsMax);
  const cell = (text) => (text.length <= kCellCharactersMax ? h('span', {class: 'key'}, visible(text, true)) :
    h('details', {}, h('summary', {class: 'key'}, visible(text.slice(0, kCellCharactersMax / 2)), '…'), h('pre', {}, visible(text, true)), copyButton(text, 'Copy')));
  const others = (item) => attributeText({M: Object.fromEntries(Object.entries(item).filter(([name]) => !own.includes(name)))});
  const hasMore = names.length > own.length;
  return table([...own.map((name) => [cell(name), 'name']), ...(hasMore ? [['Other attributes', 'name']] : [])], items.map((item) =>
    [...own.map((name) => (Object.hasOwn(item, name) ? cell(attributeText(item[name])) : '')), ...(hasMore ? [cell(others(item))] : [])]));
}

// `parameters`: the `table`, and optionally an `index`, a `partition` key, and the last key of the previous page as `after`.
async function readItems({table: name, index: indexName, partition, after}) {
  const {Table: described} = await askTables('DescribeTable', {TableName: name});
  const keyed = indexesOf(described).find((each) => each.IndexName === indexName) ?? described;
  const [partitionName] = keyNamesOf(keyed);
  const request = {TableName: name, IndexName: indexName, Limit: kItemsPerPage, ExclusiveStartKey: after && JSON.parse(textOf(after))};
  if (partition) {
    Object.assign(request, {KeyConditionExpression: '#p = :p', ExpressionAttributeNames: {'#p': partitionName},
      ExpressionAttributeValues: {':p': {[keyTypeOf(described, partitionName)]: textOf(partition)}}});
  }
  const {Items: items, LastEvaluatedKey: last} = await askTables(partition ? 'Query' : 'Scan', request);
  return {items, last, keyNames: [...keyNamesOf(keyed), ...keyNamesOf(described)]};
}

function showItems(parameters, {items, last, keyNames, error}) {
  const {table: name, index, partition, after} = parameters;
  const turn = (text, from) => linkTo(addressOf('tables', {...parameters, after: from}), {'data-key': text}, text);
  const query = (event) => {
    event.preventDefault();
    go(addressOf('tables', {table: name, index, partition: bytesOf(event.target.partition.value) || undefined}));
  };
  return [
    h('h3', {}, `Items of ${readable(name ?? '')}${index ? `, by the index ${readable(index)}` : ''}`),
    h('form', {class: 'line', autocomplete: 'off', 'data-key': addressOf('tables', {name, index, partition}), onsubmit: query},
      h('label', {class: 'grow'}, `Partition key ${visible(keyNames?.[0] ?? '')} `,
        h('input', {name: 'partition', value: textOf(partition ?? ''), spellcheck: 'false', autocapitalize: 'none', placeholder: 'empty shows all items'})),
      h('button', {}, 'Query')),
    error ? whyNot(error) : items.length > 0 ? itemsTable(items, keyNames) : h('p', {}, after ? 'No more items.' : 'No items.'),
    h('p', {class: 'line'}, after && turn('First page'), last && turn('Next page', bytesOf(JSON.stringify(last))))];
}

async function openTable(parameters) {
  const place = $('table-items');
  tables.opened = parameters;
  place.setAttribute('aria-busy', 'true');
  const page = parameters && await readItems(parameters).catch((error) => ({error}));
  if (tables.opened !== parameters) return;
  patch(place, parameters && showItems(parameters, page));
  place.removeAttribute('aria-busy');
}
