#include "model/types/elements.h"

#include <algorithm>
#include <array>
#include <bit>
#include <tuple>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/hash.h"
#include "model/types/chunks/chunks.h"
#include "model/types/renewal.h"
#include "model/types/structures/blind_additions.h"
#include "model/types/structures/confirmed_increments.h"
#include "model/types/structures/registers.h"
#include "model/types/structures/stream.h"

namespace eddy::types {

namespace {

using lattice::Sibling;

constexpr char kExpiryTag = 'e';
// In the order in which they show.
constexpr auto kTags = std::to_array<std::pair<char, Type>>({{'h', Type::kHash},
                                                             {'s', Type::kSet},
                                                             {'z', Type::kSortedSet},
                                                             {'l', Type::kList},
                                                             {'p', Type::kHyperLogLog},
                                                             {'x', Type::kStream}});
// So few elements are searched without a table. A string has one, and so have most views of a large
// collection.
constexpr size_t kSearchedElementsMax = 4;
// Up to so many, a search finds the end of a list. A script can put far more into one view.
constexpr size_t kUnorderedElementsMax = 256;
// Until it has a dot.
constexpr uint64_t kNewChain = UINT64_MAX;
// Far longer than any write can be in flight.
constexpr std::chrono::minutes kUndecidedAgeMax{10};

char TagOf(Type type) {
  const auto found = std::ranges::find(kTags, type, &std::pair<char, Type>::second);
  return found == kTags.end() ? '\0' : found->first;
}

char TagOf(const Sibling& sibling) { return sibling.field.empty() ? '\0' : sibling.field[0]; }

// Whether it is an element of the type with this tag, blind or not.
bool HasTag(const Sibling& sibling, char tag) {
  return TagOf(sibling) == tag || (IsBlind(sibling) && OrdinaryTagOf(sibling) == tag);
}

std::string FieldOf(Type type, std::string_view name) {
  std::string field;
  if (type == Type::kString) return field;
  field.reserve(name.size() + 1);
  field.push_back(TagOf(type));
  field.append(name);
  return field;
}

// What a value counts as when something is added to it; nullopt: it is no number.
std::optional<Amount> NumberIn(std::string_view value) {
  if (const auto whole = ParseInteger(value)) return Amount{.whole = *whole};
  if (const auto real = ParseFloat(value)) return Amount{.fraction = *real};
  return std::nullopt;
}

}  // namespace

std::string_view NameOf(Type type) {
  switch (type) {
    case Type::kNone:
      return "none";
    case Type::kString:
      return "string";
    case Type::kHash:
      return "hash";
    case Type::kSet:
      return "set";
    case Type::kSortedSet:
      return "zset";
    case Type::kList:
      return "list";
    case Type::kHyperLogLog:
      return "hyperloglog";
    case Type::kStream:
      return "stream";
  }
  return "none";
}

Type TypeNamed(std::string_view name) {
  if (name == NameOf(Type::kString)) return Type::kString;
  const auto found =
      std::ranges::find(kTags, name, [](const auto& tag) { return NameOf(tag.second); });
  return found == kTags.end() ? Type::kNone : found->second;
}

// --- Reading

Elements::Elements(const lattice::Record& record, WallTime now)
    : record_(record), terms_(nullptr), now_(now) {
  Read();
}

Elements::Elements(const lattice::Record& record, const EditTerms& terms, const Contents& beyond,
                   uint64_t next_page)
    : record_(record), terms_(&terms), now_(terms.now), beyond_(beyond), next_page_(next_page) {
  Read();
}

uint64_t Elements::fingerprint() const {
  uint64_t sum = beyond_.state;
  for (const Sibling& sibling : record_.siblings()) {
    // A note may keep a string alive beyond its own expiry.
    const bool is_noted = type_ == Type::kString && has_notes_;
    if (is_noted || !sibling.ExpiredAt(now_)) sum += FingerprintOf(sibling);
  }
  return sum;
}

std::string_view Elements::Keep(std::string_view text) {
  auto* const kept = static_cast<char*>(arena_.allocate(text.size(), 1));
  return {kept, text.copy(kept, text.size())};
}

void Elements::Read() {
  std::array<bool, kTags.size()> empty{};
  for (;;) {
    FindType(empty);
    if (type_ == Type::kNone) break;
    ReadElements(TagOf(type_));
    if (size() > 0) return;
    // Nothing is left but additions to what has expired.
    const auto of = std::ranges::find(kTags, type_, &std::pair<char, Type>::second);
    empty[static_cast<size_t>(of - kTags.begin())] = true;
    ForgetElements();
  }
  if (has_blind_) ReadBlindCollection();
}

void Elements::ForgetElements() {
  elements_.clear();
  slots_.clear();
  hidden_.clear();
  type_ = Type::kNone;
}

void Elements::ReadBlindCollection() {
  const BlindCollection blind(record_, now_);
  if (blind.tag() == '\0') return;
  type_ = std::ranges::find(kTags, blind.tag(), &std::pair<char, Type>::first)->second;
  ReadElements(blind.tag(), &blind);
  if (size_ == 0) return ForgetElements();
  expires_at_ = blind.expires_at();
  is_unconfirmed_ = !blind.is_confirmed();
  // Chunks hold only what has expired.
  if (is_unconfirmed_) beyond_.counts = {};
}

void Elements::FindType(std::span<const bool> empty) {
  expiries_.clear();
  bool has_string = false;
  bool adds = false;
  std::array<bool, kTags.size()> there{};
  for (size_t i = 0; i < kTags.size(); ++i) {
    there[i] = beyond_.counts[kTags[i].second] > 0;
  }
  WallTime until = WallTime::min();
  const auto siblings = std::span(record_.siblings());
  for (size_t place = 0; place < siblings.size(); ++place) {
    const Sibling& sibling = siblings[place];
    const char tag = TagOf(sibling);
    if (tag == '\0') {
      adds |= sibling.chain != 0;
      has_string |= sibling.chain == 0;
      has_notes_ |= sibling.chain != 0 && !TailOfAmount(sibling.value).empty();
    } else if (tag == kExpiryTag) {
      until = std::max(until, sibling.expires_at);
      expiries_.push_back(place);
    } else {
      const auto of = std::ranges::find(kTags, tag, &std::pair<char, Type>::first);
      if (of == kTags.end()) {
        has_notes_ |= IsNoteField(sibling.field);
        has_blind_ |= IsBlind(sibling);
        continue;
      }
      if (sibling.ExpiredAt(now_)) continue;
      const auto number = static_cast<size_t>(of - kTags.begin());
      there[number] |= !empty[number];
    }
  }
  if (has_string) string_ = WinningString(record_);
  const WallTime string_until = has_string || adds ? ExpiryOfString(record_, string_) : now_;
  if (string_until > now_) {
    type_ = Type::kString;
    expires_at_ = string_until;
  } else if (expiries_.empty() || until > now_) {
    const auto first = std::ranges::find(there, true);
    if (first != there.end()) {
      type_ = kTags[static_cast<size_t>(first - there.begin())].second;
    }
    if (!expiries_.empty()) expires_at_ = until;
  }
  if (type_ == Type::kNone) expires_at_ = Sibling::kNever;
}

void Elements::ReadElements(char tag, const BlindCollection* blind) {
  const std::vector<Sibling>& siblings = record_.siblings();
  next_.assign(siblings.size(), kNone);
  if (tag != 'l' && siblings.size() > kSearchedElementsMax) {
    slots_.assign(std::bit_ceil(4 * siblings.size() + 4), 0);
  }
  uint32_t named = 0;
  // Backwards, so that siblings of one field are in the order of their dots.
  for (size_t place = siblings.size(); place-- > 0;) {
    const Sibling& sibling = siblings[place];
    if (blind != nullptr ? !blind->Includes(sibling) : !HasTag(sibling, tag)) {
      const bool belongs = tag == '\0' ? IsNoteField(sibling.field) : TagOf(sibling) == kExpiryTag;
      if (!belongs) hidden_.push_back(place);
      continue;
    }
    if (tag == '\0' && sibling.chain != 0 && !AddsTo(sibling, origin())) {
      hidden_.push_back(place);
      continue;
    }
    const std::string_view name = std::string_view(sibling.field).substr(tag == '\0' ? 0 : 1);
    if (!slots_.empty()) {
      uint32_t& slot = slots_[SlotOf(name)];
      if (slot != 0) {
        next_[place] = std::exchange(elements_[slot - 1].place, place);
        continue;
      }
      slot = ++named;
    } else if (Element* const known = Seek(name)) {
      next_[place] = std::exchange(known->place, place);
      continue;
    }
    Element& element = elements_.emplace_back();
    element.name = name;
    element.place = place;
  }
  for (Element& element : elements_) {
    if (has_blind_ && type_ != Type::kString) HideOutdatedParts(&element);
    if (Resolve(&element)) {
      ++size_;
      continue;
    }
    element.gone = true;
    for (size_t place = element.place; place != kNone; place = next_[place]) {
      hidden_.push_back(place);
    }
  }
}

void Elements::HideOutdatedParts(Element* element) {
  const Sibling* const base = BaseOf(*element);
  if (base == nullptr || (!IsBlind(*base) && !base->ExpiredAt(now_))) return;
  const auto stays = [&](size_t place) {
    const Sibling& part = record_.siblings()[place];
    // A blind value replaces earlier increments, and a blind increment outlives an expired value.
    if (IsBlind(*base)) return part.chain == 0 || part.timestamp >= base->timestamp;
    return IsBlind(part) && part.chain != 0 && part.timestamp.wall() >= base->expires_at;
  };
  size_t first = element->place;
  while (first != kNone && !stays(first)) first = next_[first];
  if (first == kNone) return;
  for (size_t* link = &element->place; *link != kNone;) {
    if (stays(*link)) {
      link = &next_[*link];
    } else {
      hidden_.push_back(*link);
      *link = next_[*link];
    }
  }
}

const Sibling* Elements::BaseOf(const Element& element) const {
  if (type_ == Type::kString) return string_;
  const Sibling* base = nullptr;
  for (size_t place = element.place; place != kNone; place = next_[place]) {
    const Sibling& sibling = record_.siblings()[place];
    if (sibling.chain != 0) continue;
    if (base == nullptr || sibling.timestamp >= base->timestamp) base = &sibling;
  }
  return base;
}

bool Elements::Resolve(Element* element) {
  const std::vector<Sibling>& siblings = record_.siblings();
  const Sibling* const base = BaseOf(*element);
  Amount sum;
  bool adds = false;
  for (size_t place = element->place; place != kNone && !adds; place = next_[place]) {
    adds = siblings[place].chain != 0;
  }
  if (adds) sum = SumOfIncrements(*element);
  if (base != nullptr) {
    if (!IsBlind(*base)) {
      element->expires_at = type_ == Type::kString ? expires_at_ : base->expires_at;
    }
    if (element->expires_at <= now_) return false;
    element->value = PlainValueOf(*base);
  }
  if (type_ == Type::kSortedSet) {
    element->score = ScoreAfter(element->value, sum);
  } else if (type_ == Type::kHyperLogLog && (next_[element->place] != kNone || IsBlindEdit())) {
    Registers registers;
    for (size_t place = element->place; place != kNone; place = next_[place]) {
      // A blind PFADD would write the ordinary registers again, which may have been deleted.
      if (!IsBlindEdit() || IsBlind(siblings[place])) registers.Join(siblings[place].value);
    }
    element->value = Keep(registers.Encode());
  } else if (type_ == Type::kStream && next_[element->place] != kNone) {
    std::vector<std::string_view> values;
    for (size_t place = element->place; place != kNone; place = next_[place]) {
      values.push_back(siblings[place].value);
    }
    values.push_back(element->value);
    element->value = Keep(JoinStreamValues(element->name, values));
  } else if (adds) {
    const auto number = base == nullptr ? Amount() : NumberIn(base->value);
    // Somebody has set a text at the same time: that shows.
    if (number) element->value = Keep(FormatAmount(sum += *number));
  }
  return true;
}

Amount Elements::SumOfIncrements(const Element& element) const {
  Amount sum;
  std::vector<ConfirmedIncrement> confirmed;
  for (size_t place = element.place; place != kNone; place = next_[place]) {
    const Sibling& part = record_.siblings()[place];
    if (part.chain == 0) continue;
    if (IsOfBlindChain(part)) {
      confirmed.push_back(ConfirmedIncrement::Of(part, record_.marks()));
    } else if (IsConfirmedIncrement(part.field, part.value)) {
      confirmed.push_back(ConfirmedIncrement::Decode(part.value));
    } else {
      sum += TotalOf(part);
    }
  }
  return confirmed.empty() ? sum : sum += SumOfConfirmed(std::move(confirmed));
}

Amount Elements::TotalOf(const Sibling& part) const {
  Amount total = DecodeAmount(part.value);
  for (const lattice::Mark& mark :
       std::ranges::equal_range(record_.marks(), part.field, {}, &lattice::Mark::field)) {
    if (mark.chain == part.chain && mark.seen.actor == part.dot.actor) {
      total -= DecodeAmount(mark.total);
    }
  }
  return total;
}

std::optional<WallTime> Elements::expired_at() const {
  std::optional<WallTime> last;
  for (const Sibling& sibling : record_.siblings()) {
    if (IsNoteField(sibling.field)) continue;
    const WallTime until =
        sibling.field.empty() ? ExpiryOfString(record_, string_) : sibling.expires_at;
    if (until <= now_) last = std::max(last, std::optional(until));
  }
  return type_ == Type::kNone ? last : std::nullopt;
}

WallTime Elements::written_at() const {
  Timestamp last = beyond_.written_at;
  for (const Sibling& sibling : record_.siblings()) last = std::max(last, sibling.timestamp);
  return last.wall();
}

size_t Elements::bytes() const {
  size_t bytes = beyond_.bytes;
  for (const Sibling& sibling : record_.siblings()) bytes += BytesOf(sibling);
  return bytes;
}

size_t Elements::SlotOf(std::string_view name) const {
  for (size_t slot = Hash64(name);; ++slot) {
    slot &= slots_.size() - 1;
    if (slots_[slot] == 0 || elements_[slots_[slot] - 1].name == name) return slot;
  }
}

Elements::Element* Elements::Seek(std::string_view name) const {
  if (type_ == Type::kList) return nullptr;
  if (slots_.empty()) {
    for (const Element& element : elements_) {
      if (element.name == name) return const_cast<Element*>(&element);
    }
    return nullptr;
  }
  const uint32_t found = slots_[SlotOf(name)];
  return found == 0 ? nullptr : const_cast<Element*>(&elements_[found - 1]);
}

void Elements::Index(size_t element) {
  if (slots_.empty() && element < kSearchedElementsMax) return;
  if (2 * elements_.size() >= slots_.size()) {
    slots_.assign(std::max<size_t>(16, 2 * slots_.size()), 0);
    for (size_t i = 0; i < element; ++i) Index(i);
  }
  slots_[SlotOf(elements_[element].name)] = static_cast<uint32_t>(element + 1);
}

const Elements::Element* Elements::Find(std::string_view name) const {
  const Element* const found = Seek(name);
  return found == nullptr || found->gone ? nullptr : found;
}

auto Elements::OrderOf(const Element* element) const {
  return std::tuple(type_ == Type::kList ? element->name : std::string_view(), element->place,
                    std::min(element->added, element->sum));
}

void Elements::TrimListOrder() const {
  while (!list_order_->empty() && list_order_->front()->gone) list_order_->pop_front();
  while (!list_order_->empty() && list_order_->back()->gone) list_order_->pop_back();
}

void Elements::AddToListOrder(const Element* element) {
  TrimListOrder();
  if (list_order_->empty() || OrderOf(list_order_->back()) < OrderOf(element)) {
    list_order_->push_back(element);
  } else if (OrderOf(element) < OrderOf(list_order_->front())) {
    list_order_->push_front(element);
  } else {
    list_order_.reset();
  }
}

int64_t Elements::Estimate() const {
  const Element* const element = Find({});
  if (element == nullptr) return 0;
  if (!estimate_) estimate_ = Registers(element->value).Estimate();
  return *estimate_;
}

const Elements::Element* Elements::End(bool left) const {
  if (type_ == Type::kList && elements_.size() > kUnorderedElementsMax) {
    if (!list_order_) {
      const std::vector<const Element*> all = All();
      list_order_.emplace(all.begin(), all.end());
    }
    TrimListOrder();
    if (list_order_->empty()) return nullptr;
    return left ? list_order_->front() : list_order_->back();
  }
  const Element* end = nullptr;
  for (const Element& element : elements_) {
    if (element.gone) continue;
    if (end == nullptr || (OrderOf(&element) < OrderOf(end)) == left) end = &element;
  }
  return end;
}

std::vector<const Elements::Element*> Elements::All() const {
  std::vector<const Element*> all;
  all.reserve(size_);
  for (const Element& element : elements_) {
    if (!element.gone) all.push_back(&element);
  }
  const auto order = [&](const Element* element) { return OrderOf(element); };
  // They are read from the last place to the first: so what was pushed to the front of a list comes
  // in order, and then the other way round what was pushed to its end, like all that has no order.
  const auto turn = std::ranges::is_sorted_until(all, {}, order);
  std::reverse(turn, all.end());
  if (std::ranges::is_sorted(turn, all.end(), {}, order)) {
    std::ranges::inplace_merge(all, turn, {}, order);
  } else {
    std::ranges::sort(all, {}, order);
  }
  return all;
}

// --- Changes

StringOrigin Elements::origin() const {
  return string_ == nullptr ? StringOrigin() : RankOf(record_, *string_).origin;
}

bool Elements::IsStringProvisional() const {
  return terms_->is_provisional && string_ != nullptr && string_->dot.actor == terms_->author.actor;
}

bool Elements::ContinuesOverwrite() const {
  return type_ == Type::kString && IsStringProvisional() && !RankOf(record_, *string_).IsDerived();
}

std::vector<size_t> Elements::UndecidedStrings() const {
  std::vector<size_t> places;
  if (string_ == nullptr || overwrites_ || !Derives()) return places;
  for (size_t place = 0; place < record_.siblings().size(); ++place) {
    const Sibling& sibling = record_.siblings()[place];
    if (IsString(sibling) && &sibling != string_ && !RankOf(record_, sibling).IsDerived() &&
        sibling.timestamp.wall() + kUndecidedAgeMax > now_) {
      places.push_back(place);
    }
  }
  return places;
}

void Elements::AddNote(std::string_view field, std::string value, WallTime expires_at) {
  Sibling& note = NewSibling(Type::kString, {});
  note.field = field;
  note.value = std::move(value);
  note.expires_at = expires_at;
}

void Elements::Drop(Element* element) {
  dropped_.resize(record_.siblings().size());
  for (size_t place = element->place; place != kNone; place = next_[place]) {
    dropped_[place] = !terms_->is_blind || IsBlind(record_.siblings()[place]);
  }
  if (element->added != kNone) taken_back_[element->added] = true;
  if (element->sum != kNone) taken_back_[element->sum] = true;
  element->place = element->added = element->sum = kNone;
}

void Elements::Clear() {
  cleared_ = true;
  beyond_ = {};
  dropped_.assign(record_.siblings().size(), true);
  taken_back_.assign(added_.size(), true);
  list_order_.reset();
  elements_.clear();
  slots_.clear();
  size_ = 0;
  type_ = Type::kNone;
  expires_at_ = Sibling::kNever;
  expiry_added_ = kNone;
}

void Elements::Begin(Type type) {
  CHECK(type_ == type || type_ == Type::kNone);
  // What is hidden or has expired here may be alive at the primary replicas.
  if (terms_->is_blind) {
    type_ = type;
    return;
  }
  if (type_ != Type::kNone) {
    dropped_.resize(record_.siblings().size());
    for (const size_t place : hidden_) dropped_[place] = true;
    return;
  }
  Clear();
  type_ = type;
  // Says never, if so: a former life's expiry, which somebody sets elsewhere just now, must not end
  // this one.
  Expire(terms_->ttl.count() > 0 ? now_ + terms_->ttl : Sibling::kNever);
}

Elements::Element& Elements::Make(std::string_view name) {
  if (Element* const known = Seek(name)) {
    if (!known->gone) return *known;
    const std::string_view same = known->name;
    *known = Element();
    known->name = same;
    ++size_;
    return *known;
  }
  Element element;
  element.name = Keep(name);
  elements_.push_back(element);
  if (type_ != Type::kList) Index(elements_.size() - 1);
  ++size_;
  return elements_.back();
}

Sibling& Elements::NewSibling(Type type, std::string_view name) {
  taken_back_.push_back(false);
  Sibling& sibling = added_.emplace_back();
  sibling.timestamp = terms_->timestamp;
  sibling.field = FieldOf(type, name);
  return sibling;
}

Sibling& Elements::Put(Element* element, Type type) {
  if (element->added != kNone) taken_back_[element->added] = true;
  element->added = added_.size();
  return NewSibling(type, element->name);
}

void Elements::SetString(std::string value, std::optional<WallTime> expires_at,
                         lattice::Metadata metadata) {
  const WallTime usual = terms_->ttl.count() > 0 ? now_ + terms_->ttl : Sibling::kNever;
  const bool is_derived = Derives() && !overwrites_ && !ContinuesOverwrite();
  Clear();
  type_ = Type::kString;
  expires_at_ = expires_at.value_or(usual);
  Element& element = Make({});
  Sibling& sibling = Put(&element, Type::kString);
  sibling.expires_at = element.expires_at = expires_at_;
  sibling.timestamp = TimestampAfterStrings(record_, terms_->timestamp);
  sibling.value = std::move(value);
  sibling.metadata = std::move(metadata);
  // Only the bytes of a short string move with its sibling.
  const bool is_short = sibling.value.size() <= sizeof(std::string);
  element.value = is_short ? Keep(sibling.value) : std::string_view(sibling.value);
  if (!is_derived) return;
  AddNote(kOriginNoteField, EncodeOriginNote(origin(), terms_->outranks_before), expires_at_);
}

std::string Elements::TakeText() {
  const std::string_view value = text();
  const bool is_stored_so = string_ != nullptr && value.data() == string_->value.data() &&
                            value.size() == string_->value.size();
  if (!terms_->owns_record || !is_stored_so) return std::string(value);
  return std::move(const_cast<Sibling*>(string_)->value);
}

void Elements::Set(Type type, std::string_view name, std::string value, WallTime expires_at) {
  Begin(type);
  Element& element = Make(name);
  Drop(&element);
  Sibling& sibling = Put(&element, type);
  sibling.expires_at = element.expires_at = expires_at;
  element.value = Keep(value);
  if (type == Type::kSortedSet) element.score = DecodeScore(value);
  sibling.value = std::move(value);
  if (list_order_) AddToListOrder(&element);
  estimate_.reset();
}

void Elements::Renew(const Element* element) {
  if (element->added != kNone) return;  // this edit has written it already
  uint64_t sum = 0;
  for (size_t place = element->place; place != kNone; place = next_[place]) {
    sum += FingerprintOf(record_.siblings()[place]);
  }
  const bool incremented = element->sum != kNone;
  Set(type_, element->name, type_ == Type::kSortedSet ? EncodeScore(element->score) : "");
  if (!incremented) AppendU64(&added_.back().value, sum);
}

void Elements::Add(Type type, std::string_view name, const Amount& amount) {
  if (Derives() && ContinuesOverwrite()) {
    Amount sum = NumberIn(text()).value_or(Amount());
    return SetString(FormatAmount(sum += amount), expires_at_, metadata());
  }
  if (type != Type::kString || type_ != Type::kNone) {
    Begin(type);
  } else if (terms_->ttl.count() > 0 || !UndecidedStrings().empty()) {
    SetString("0", std::nullopt);
  } else {
    Clear();
    type_ = Type::kString;
  }
  Element& element = Make(name);
  // Otherwise a clock that is behind would make the increment count as replaced.
  if (has_blind_ && !terms_->is_blind && type != Type::kString) ConfirmValue(&element);
  const std::vector<Sibling>& siblings = record_.siblings();
  Amount total = amount;
  uint64_t chain = kNewChain;
  if (element.sum != kNone) {
    total += DecodeAmount(added_[element.sum].value);
    chain = added_[element.sum].chain;
    taken_back_[element.sum] = true;
  }
  for (size_t place = element.sum == kNone ? element.place : kNone; place != kNone;
       place = next_[place]) {
    const Sibling& part = siblings[place];
    const lattice::Author& author = terms_->author;
    const bool own = part.chain != 0 && part.dot.actor == author.actor &&
                     part.dot.counter >= author.history.begin && IsBlind(part) == terms_->is_blind;
    if (!own || IsConfirmedIncrement(part.field, part.value)) continue;
    // The chain goes on.
    dropped_.resize(siblings.size());
    dropped_[place] = true;
    total += DecodeAmount(part.value);
    chain = part.chain;
  }
  element.sum = added_.size();
  Sibling& sibling = NewSibling(type, element.name);
  sibling.value = EncodeAmount(total);
  if (type == Type::kString && Derives()) {
    sibling.value += EncodeIncrementNote(origin(), terms_->outranks_before);
  }
  sibling.chain = chain;
  if (type == Type::kSortedSet) {
    element.score += static_cast<double>(static_cast<long double>(amount.whole) + amount.fraction);
  } else {
    Amount now = NumberIn(element.value).value_or(Amount());
    element.value = Keep(FormatAmount(now += amount));
  }
}

void Elements::ConfirmValue(Element* element) {
  const Sibling* const base = BaseOf(*element);
  if (element->added != kNone || base == nullptr || !IsBlind(*base)) return;
  for (size_t place = element->place; place != kNone; place = next_[place]) {
    if (record_.siblings()[place].chain == 0) dropped_[place] = true;
  }
  Sibling& sibling = Put(element, type_);
  sibling.value = type_ == Type::kHyperLogLog ? element->value : std::string_view(base->value);
  sibling.expires_at = element->expires_at;
  sibling.timestamp = std::min(base->timestamp, terms_->timestamp);
}

void Elements::ConfirmBlindAdditions() {
  Begin(type_);
  for (const Element& element : elements_) {
    if (element.gone) continue;
    for (size_t place = element.place; place != kNone; place = next_[place]) {
      const Sibling& part = record_.siblings()[place];
      if (IsBlind(part)) confirmed_in_place_.push_back(part.dot);
    }
  }
  std::ranges::sort(confirmed_in_place_);
  if (!is_unconfirmed_) return;
  // Nothing from before the blind additions is left, and the chunks have to follow.
  Expire(expires_at_);
  cleared_ = true;
}

void Elements::MakeAddedBlind() {
  // It replaces what it has seen by its time, because it must not drop ordinary siblings.
  Timestamp timestamp = terms_->timestamp;
  for (const Sibling& sibling : record_.siblings()) {
    timestamp.value = std::max(timestamp.value, sibling.timestamp.value + 1);
  }
  for (Sibling& sibling : added_) {
    MakeBlind(&sibling);
    sibling.timestamp = timestamp;
    sibling.expires_at = terms_->ttl.count() > 0 ? now_ + terms_->ttl : Sibling::kNever;
  }
}

// The revision of a hash or list that was never large covers its context, where every stored
// addition has left a dot.
bool Elements::NeedsRemovalMark(const Element& element) const {
  if (type_ == Type::kStream) return false;
  if (type_ != Type::kHash && type_ != Type::kList) return true;
  if (element.place == kNone || ChunkLevels(record_.context()) > 0) return true;
  return terms_ != nullptr && terms_->is_provisional &&
         record_.siblings()[element.place].dot.actor == terms_->author.actor;
}

void Elements::Remove(const Element* element) {
  Element& removed = *const_cast<Element*>(element);
  needs_removal_mark_ = needs_removal_mark_ || NeedsRemovalMark(removed);
  Drop(&removed);
  removed.gone = true;
  --size_;
}

void Elements::ExpireString(WallTime expires_at) {
  Begin(Type::kString);
  const std::vector<Sibling>& siblings = record_.siblings();
  // Even where no write is concurrent, a note saves writing a long value again.
  constexpr size_t kRewrittenBytesMax = 4096;
  const bool saves_bytes = terms_->allows_notes && text().size() > kRewrittenBytesMax;
  const bool by_note = (WritesNotes() || saves_bytes) && !IsStringProvisional();
  for (size_t place = 0; place < siblings.size(); ++place) {
    const Sibling& sibling = siblings[place];
    const bool is_replaced = &sibling == string_ ? !by_note : IsString(sibling) && !Derives();
    if (is_replaced || sibling.field == kExpiryNoteField) dropped_[place] = true;
  }
  elements_[0].expires_at = expires_at;
  if (by_note) {
    // Beside siblings, the change belongs to one of them.
    const Timestamp horizon = Derives() ? terms_->outranks_before : Timestamp();
    return AddNote(kExpiryNoteField, EncodeExpiryNote(string_, horizon), expires_at);
  }
  // Writes the value again. Its increments stay beside it.
  Sibling& sibling = Put(&elements_[0], Type::kString);
  sibling.value = string_ == nullptr ? "0" : string_->value;
  sibling.metadata = metadata();
  sibling.timestamp = TimestampAfterStrings(record_, terms_->timestamp);
  sibling.expires_at = expires_at;
  if (string_ == nullptr || !RankOf(record_, *string_).IsDerived()) return;
  dropped_[static_cast<size_t>(string_ - siblings.data()) + 1] = true;
  AddNote(kOriginNoteField, EncodeOriginNote(origin()), expires_at);
}

void Elements::ExpireField(const Element* field, WallTime expires_at) {
  const Sibling* const base = field->added == kNone ? BaseOf(*field) : nullptr;
  if (!terms_->writes_notes || base == nullptr || IsBlind(*base)) {
    return Set(Type::kHash, field->name, std::string(field->value), expires_at);
  }
  Begin(Type::kHash);
  const_cast<Element*>(field)->expires_at = expires_at;
  expiry_changes_.push_back({base->dot, expires_at});
}

void Elements::Expire(WallTime expires_at) {
  expires_at_ = expires_at;
  if (type_ == Type::kString) return ExpireString(expires_at);
  dropped_.resize(record_.siblings().size());
  for (const size_t place : expiries_) dropped_[place] = true;
  if (expiry_added_ != kNone) taken_back_[expiry_added_] = true;
  expiry_added_ = added_.size();
  taken_back_.push_back(false);
  Sibling& sibling = added_.emplace_back();
  sibling.timestamp = terms_->timestamp;
  sibling.field = kExpiryTag;
  sibling.expires_at = expires_at;
}

void Elements::Abandon() {
  is_abandoned_ = true;
  cleared_ = false;
  dropped_.clear();
  added_.clear();
  expiry_changes_.clear();
  confirmed_in_place_.clear();
}

void Elements::Finish(lattice::Record* record) {
  CHECK(record == &record_);
  const bool changes = !dropped_.empty() || !added_.empty();
  if (!changes) return;
  if (size() == 0) Clear();
  if (terms_->is_blind) {
    MakeAddedBlind();
  } else if (has_blind_ && !cleared_) {
    // A removal or a new expiry field would otherwise revive what the blind additions hide.
    Begin(type_);
    if (is_unconfirmed_) Expire(expires_at_);
  }
  if (needs_removal_mark_ && !cleared_ && terms_->marks_removals) Expire(expires_at_);
  if (cleared_ && (type_ == Type::kNone || type_ == Type::kString)) {
    const std::vector<size_t> undecided = UndecidedStrings();
    // An expired value hides them for as long as they lose.
    if (!undecided.empty() && type_ == Type::kNone) SetString({}, WallTime());
    for (const size_t place : undecided) dropped_[place] = false;
  }
  for (const lattice::ExpiryChange& change : expiry_changes_) record->ChangeExpiry(change);
  if (!confirmed_in_place_.empty()) ConfirmInPlace(confirmed_in_place_, record);
  std::pmr::vector<size_t> dropped(&arena_);
  for (size_t place = 0; place < dropped_.size(); ++place) {
    if (dropped_[place]) dropped.push_back(place);
  }
  size_t added = 0;
  for (size_t i = 0; i < added_.size(); ++i) {
    if (taken_back_[i]) continue;
    Sibling& sibling = added_[added];
    if (i != added) sibling = std::move(added_[i]);
    sibling.dot = {terms_->author.actor, terms_->first_counter + added++};
    if (sibling.chain == kNewChain) sibling.chain = sibling.dot.counter;
    // A record cannot hold a time before 1970, and any such expiry is equally past.
    sibling.expires_at = std::max(sibling.expires_at, WallTime());
  }
  CHECK(added <= terms_->dots);
  added_.resize(added);
  record->Edit(terms_->author, dropped, std::move(added_));
}

}  // namespace eddy::types
