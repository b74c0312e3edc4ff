#include "node/background/errand.h"

namespace eddy::node {

namespace {

class VerbErrand final : public Errand {
 public:
  VerbErrand(Errands::Then then, Errands::Lasts lasts) : then_(std::move(then)), lasts_(lasts) {}

  Progress OnStore(OpContext&, storage::StoreResult result) override {
    result_ = std::move(result);
    return Progress::kDone;
  }
  void Ended(OpContext& context, bool /*done*/) override { then_(context, std::move(result_)); }
  bool GoesOn() const override { return lasts_ == Errands::Lasts::kForAny; }

 private:
  Errands::Then then_;
  const Errands::Lasts lasts_;
  storage::StoreResult result_;
};

}  // namespace

void Errands::Ask(OpContext& context, storage::StoreVerb verb, Then then, Lasts lasts) {
  verb.id = Begin<VerbErrand>(std::move(then), lasts).id();
  context.effects.verbs.push_back(std::move(verb));
}

Errand* Errands::Find(uint64_t id) {
  const std::unique_ptr<Errand>* found = table_.Find(id);
  return found == nullptr ? nullptr : found->get();
}

void Errands::Settle(OpContext& context, const Errand& errand, Progress progress) {
  if (progress == Progress::kUnderWay) return;
  const std::unique_ptr<Errand> ended = std::move(*table_.Find(errand.id()));
  table_.Erase(ended->id());
  ended->Ended(context, progress == Progress::kDone);
}

void Errands::TopologyChanged(OpContext& context) {
  table_.EraseIf([&](const std::unique_ptr<Errand>& errand) {
    if (errand->GoesOn()) return false;
    errand->GivenUp(context);
    return true;
  });
}

void Errands::Clear() {
  table_.EraseIf([](const std::unique_ptr<Errand>&) { return true; });
}

std::vector<uint64_t> Errands::Carriers() {
  std::vector<uint64_t> ids = table_.Ids();
  std::erase_if(ids, [&](uint64_t id) { return !Find(id)->CarriesRecords(); });
  return ids;
}

}  // namespace eddy::node
