#include "server/api/http/http_door.h"

#include <functional>
#include <memory>
#include <optional>
#include <ranges>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/ordered_bucket.h"
#include "base/text/base64.h"
#include "base/text/text.h"
#include "server/api/door_access.h"
#include "server/api/http/data/data_api.h"
#include "server/api/http/http_admin.h"
#include "server/api/http/http_browser.h"
#include "server/api/http/http_changes.h"
#include "server/api/http/http_json.h"
#include "server/api/http/http_keys.h"
#include "server/api/http/http_kv.h"
#include "server/api/http/http_page.h"
#include "server/api/http/http_request_id.h"
#include "server/api/http/http_tables.h"
#include "server/api/http/http_test_cluster.h"
#include "server/api/http/http_transaction.h"
#include "server/insight/verdict/cluster_verdict.h"
#include "server/insight/verdict/health.h"
#include "server/insight/verdict/regions.h"
#include "wire/admin.h"

namespace eddy::server {

namespace {

constexpr std::string_view kStatusPath = "/admin/v1/status";
constexpr std::string_view kText = "text/plain; charset=utf-8";

// `text` is a line without its end.
HttpReply TextReply(int status, std::string_view text) {
  return {.status = status, .type = kText, .body = fmt::format("{}\n", text)};
}

HttpReply RefuseHost(std::string_view host) {
  return RefuseInJson(421,
                      fmt::format("this node does not know the name {}: log in, use its address, "
                                  "or add the name to http_names in [listeners]",
                                  Quoted(host)));
}

HttpReply TooManyClients() {
  return TextReply(503,
                   "too many clients: close some, ask another node, or raise connections_max or "
                   "the limit of open files (eddyctl doctor says which)");
}

// Monitoring systems ask for these by names of their own, and also when the port is full.
bool IsProbePath(std::string_view path) {
  return path == "/livez" || path == "/readyz" || path == "/quorumz" || path == "/metrics";
}

// Null: it has none, or a signature, which DynamoDB's API checks and whose key may be made up.
const std::string* LoginIn(const HttpRequest& request) {
  const std::string* const given = request.Header("authorization");
  const bool is_signed =
      given != nullptr && given->starts_with("AWS4-") && IsDynamoDbRequest(request);
  return is_signed ? nullptr : given;
}

// Who asks: by the password that comes with each request, or the client's certificate.
Result<std::string> HttpUser(Authority* authority, const HttpRequest& request, const Outlet& outlet,
                             const std::string& from) {
  if (authority == nullptr) return std::string(kDefaultUser);
  const std::string* const given = LoginIn(request);
  if (given == nullptr) return std::string(authority->UserOf(outlet.certified_name()));
  constexpr std::string_view kBearer = "bearer ";
  if (LowerCase(given->substr(0, kBearer.size())) == kBearer) {
    return authority->LogInByToken(std::string_view(*given).substr(kBearer.size()), from);
  }
  constexpr std::string_view kBasic = "basic ";
  const auto pair = LowerCase(given->substr(0, kBasic.size())) == kBasic
                        ? DecodeBase64(given->substr(kBasic.size()), Base64::kStandard)
                        : std::nullopt;
  const size_t colon = pair ? pair->find(':') : std::string::npos;
  if (colon == std::string::npos) {
    return Fail(Code::kDenied,
                "use the scheme Basic (curl -u USER:PASSWORD), or Bearer with a password from "
                "'eddyctl user set NAME --new-password'");
  }
  std::string user = pair->substr(0, colon);
  if (Status ok = authority->LogIn(user, pair->substr(colon + 1), from); !ok) {
    return std::unexpected(ok.error());
  }
  return user;
}

HttpReply NobodyFollows() {
  return RefuseInJson(501, "this node serves no change feeds", Code::kUnsupported);
}

HttpReply FollowRefused(const Error& error) {
  return RefuseInJson(HttpStatusOf(error.code), error.text, error.code);
}

// Everything but the keys.
// Other parameters than `lag` are ignored, because load balancers add their own.
HttpReply TellReadiness(const wire::NodeStatus& status, std::string_view query) {
  if (!status.ready) return TextReply(503, fmt::format("not ready: {}", status.reason));
  for (const auto part : std::views::split(query, '&')) {
    const std::string_view parameter(part.begin(), part.end());
    if (!parameter.starts_with("lag=")) continue;
    const auto most = ParseDuration(parameter.substr(parameter.find('=') + 1));
    if (!most) return TextReply(400, "lag must be a duration, such as /readyz?lag=5s");
    if (const auto why = insight::WhyBehind(status, *most)) {
      return TextReply(503, fmt::format("not ready: {}", *why));
    }
  }
  return TextReply(200, "ready");
}

HttpReply TellQuorum(Front* front, std::string_view query) {
  constexpr std::string_view kParameter = "bucket=";
  std::optional<std::string> bucket = OrderedBucket().Name();
  if (!query.empty()) {
    const bool is_known = query.starts_with(kParameter) && !query.contains('&');
    bucket = is_known ? DecodePercent(query.substr(kParameter.size())) : std::nullopt;
  }
  if (!bucket)
    return TextReply(400, "the only parameter is a bucket, as in /quorumz?bucket=orders");
  if (const auto why = front->WhyNotReady()) return TextReply(503, "not ready: " + *why);
  if (front->HasQuorum(*bucket)) return TextReply(200, "ready");
  return TextReply(503, "no quorum: this node reaches too few working replicas; use another node");
}

// Clients check these on each new connection, before they send a password.
void AddIdentity(const wire::Hello* identity, HttpReply* reply) {
  if (identity == nullptr) return;
  reply->headers.emplace_back("X-Eddy-Cluster-Base64",
                              EncodeBase64(identity->cluster, Base64::kStandard));
  reply->headers.emplace_back("X-Eddy-Node-Id", identity->node.ToHex());
  if (const Digest id = identity->layout; id != Digest()) {
    reply->headers.emplace_back("X-Eddy-Cluster-Id", IdToHex(id.high, id.low));
  }
}

bool IsHealthPath(std::string_view path) {
  return path == "/livez" || path == "/readyz" || path == "/quorumz";
}

HttpReply TellOf(Front* front, const HttpTables* tables, const HttpRequest& request,
                 std::string_view client_address, bool with_names) {
  const std::string_view path = request.path();
  if (!IsProbePath(path) && path != kStatusPath) {
    return TextReply(404,
                     "the paths are / (the web console), /livez, /readyz, /quorumz, /metrics, "
                     "/admin/v1/CALL (/admin/v1/ lists the calls), /kv/BUCKET/KEY, "
                     "/rows/BUCKET/KEY, /index/BUCKET/INDEX, /batch, /changes/BUCKET and /txn");
  }
  // HAProxy checks health with OPTIONS, unless it is told otherwise.
  const bool is_check = request.method == HTTP_OPTIONS && IsHealthPath(path);
  if (request.method != HTTP_GET && request.method != HTTP_HEAD && !is_check) {
    HttpReply reply = TextReply(405, "only GET and HEAD");
    reply.headers.emplace_back("Allow", "GET, HEAD");
    return reply;
  }
  if (path == "/livez") return TextReply(200, "live");
  if (path == "/quorumz") return TellQuorum(front, request.query());
  if (path == "/metrics") {
    return {.type = "text/plain; version=0.0.4; charset=utf-8",
            .body = front->Metrics(with_names) +
                    (tables != nullptr ? tables->Metrics(with_names) : "")};
  }
  if (path == kStatusPath) {
    return {.type = "application/json",
            .body = StatusJson(front->StatusFor(client_address), front->layout(),
                               front->BucketRules())};
  }
  return TellReadiness(front->Status(), request.query());
}

}  // namespace

class HttpSession final : public Session {
 public:
  HttpSession(HttpDoor* door, Outlet* outlet, std::string from, bool only_probes)
      : door_(door),
        outlet_(outlet),
        from_(std::move(from)),
        only_probes_(only_probes),
        number_(door->next_session_++),
        reader_(door->options_.value_bytes_max, wire::kAdminArgumentsBytesMax) {
    door_->sessions_.emplace(number_, this);
    if (ClientTurns* const turns = door->options_.turns) turn_ = std::make_shared<BatchTurn>(turns);
  }
  ~HttpSession() override { door_->sessions_.erase(number_); }

  size_t Consume(std::string_view input) override {
    // Who follows has nothing more to say.
    if (stream_ != nullptr) return input.size();
    size_t used = 0;
    while (!asked_ && !ended_ && !outlet_->behind()) {
      HttpReader::Step step = reader_.Read(input.substr(used));
      if (step.state == HttpReader::State::kMore) break;
      if (step.state == HttpReader::State::kBroken) {
        End(step.refusal, false);
        break;
      }
      used += step.size;
      OnRequest(reader_.Take());
    }
    if (!ended_ && reader_.TakeExpectation())
      outlet_->out()->append("HTTP/1.1 100 Continue\r\n\r\n");
    left_bytes_ = input.size() - used;
    return ended_ ? input.size() : used;
  }
  size_t MessageBytes(std::string_view /*left*/) const override { return reader_.MessageBytes(); }
  bool paused() const override {
    return asked_.has_value() && !(waits() && left_bytes_ < kLeftBytesMax);
  }
  bool awaiting() const override { return asked_.has_value() && !waits(); }
  bool waits() const override { return stream_ != nullptr || wait_ != nullptr; }

  void Review(const RevokedUsers& revoked) {
    if (!standing_ || ended_) return;
    const Status may = revoked.contains(standing_->user)
                           ? Fail(Code::kDenied, std::string(kMustLogIn), Reason::kMustLogIn)
                           : standing_->may();
    if (may) return;
    if (stream_ != nullptr) return stream_->End(may.error());
    wait_.reset();
    // The reply of a long poll may still come, and must find nobody waiting for it.
    asked_.reset();
    End(HttpDenied(may.error(), standing_->from_page), false);
  }

 private:
  // The request that the node works on.
  struct Asked {
    bool keep_alive = false;
    bool head = false;
    KvReplyForm kv = {};
  };

  // An event stream or a long poll, which outlasts the check of its request.
  struct Standing {
    std::string user;
    bool from_page = false;
    std::function<Status()> may;
  };

  void OnRequest(HttpRequest request) {
    const Asked asked{.keep_alive = request.keep_alive && !only_probes_,
                      .head = request.method == HTTP_HEAD};
    const bool is_probe = IsProbePath(request.path()) && !IsDynamoDbRequest(request);
    if (only_probes_ && !is_probe) return Reply(TooManyClients(), asked);
    const bool is_test_cluster = door_->options_.is_test_cluster;
    member_origin_ = is_test_cluster && !IsPagePath(request.path())
                         ? MemberOrigin(request, door_->front_->layout())
                         : std::string();
    const std::optional<HttpReply> foreign = RefuseUnknownHost(request);
    if (foreign && !is_probe) return Reply(*foreign, asked);
    if (!member_origin_.empty() && request.method == HTTP_OPTIONS) {
      return Reply(ConsolePreflight(), asked);
    }
    if (const auto answer = AnswerPreflight(request, door_->options_.cors_origins)) {
      return Reply(*answer, asked);
    }
    if (door_->tables_ != nullptr && IsDynamoDbRequest(request)) return AskTables(request, asked);
    if (IsPagePath(request.path())) {
      const auto others =
          is_test_cluster ? ConsoleAddresses(door_->front_->layout()) : std::vector<std::string>();
      return Reply(PageReply(request, others), asked);
    }
    // Before the login, because a proxy may add an Authorization header of its own.
    if (IsHealthPath(request.path())) return Tell(request, false, asked);
    MoveKeyIntoPath(&request);
    const bool from_page = IsFromPage(request);
    Authority* const authority = door_->options_.authority;
    const auto user = HttpUser(authority, request, *outlet_, from_);
    if (!user) return Reply(HttpDenied(user.error(), from_page), asked);
    if (IsAdminPath(request.path()) && request.path() != kStatusPath) {
      return OnAdminRequest(std::move(request), *user, asked);
    }
    const TableRef table = door_->tables_ ? door_->tables_->TableIn(request.path()) : nullptr;
    if (IsChangesPath(request.path())) return Follow(request, table, *user, asked);
    if (table) return ReadItems(request, *table, *user, asked);
    if (DataApi::Takes(request)) return AskData(std::move(request), *user, asked);
    if (IsKeyWalk(request)) {
      auto wanted = ReadKeyWalk(request);
      if (!wanted) return Reply(wanted.error(), asked);
      // A user with ~cart:* may list the prefix cart:, and sees only keys that it may read.
      if (wanted->prefix.empty() ||
          !MayListKey(authority, {*user, from_}, wanted->bucket, wanted->prefix)) {
        if (Status may = MayListKeys(authority, *user, wanted->bucket, from_); !may) {
          return Reply(HttpDenied(may.error(), from_page), asked);
        }
      }
      wanted->may_show = [this, authority, name = std::string(*user),
                          bucket = wanted->bucket](std::string_view key) {
        return MayListKey(authority, {name, from_}, bucket, key);
      };
      asked_ = asked;
      walk_.emplace(*std::move(wanted), door_->front_->layout().partition_bits(),
                    door_->front_->now().monotonic);
      return WalkOn();
    }
    if (request.path() == kTransactionPath) return AskTransaction(request, *user, asked);
    if (!IsKvPath(request.path())) {
      return Tell(request, !foreign && MaySeeBucketNames(authority, {*user, from_}), asked);
    }
    const auto id = HttpRequestId::Of(request, *user);
    if (!id) return Reply(RefuseInJson(400, id.error().text), asked);
    auto call =
        ReadKvCall(std::move(request), door_->front_->now().wall, door_->data_->traits_of());
    if (!call) return Reply(call.error(), asked);
    id->AddTo(&call->request);
    if (Status may = MayRequest(authority, *user, call->request, from_); !may) {
      return Reply(HttpDenied(may.error(), from_page), asked);
    }
    asked_ = asked;
    asked_->kv = std::move(call->reply);
    if (call->wait_while) {
      standing_ = Standing{*user, from_page, [=, from = from_, read = call->request] {
                             return MayRequest(authority, *user, read, from);
                           }};
      return Wait(*std::move(call));
    }
    if (turn_) turn_->connection().NoteWaiting(door_->front_->now().monotonic, 1);
    // Small enough to need no allocation.
    door_->front_->Submit(std::move(call->request),
                          [door = door_, number = number_](wire::ClientReply&& reply) {
                            const auto session = door->sessions_.find(number);
                            if (session != door->sessions_.end())
                              session->second->OnReply(std::move(reply));
                          });
  }

  // Only a secret counts as a login, because a page can name any user that needs no password.
  std::optional<HttpReply> RefuseUnknownHost(const HttpRequest& request) const {
    const std::optional<HttpHosts>& hosts = door_->options_.hosts;
    if (!hosts || request.host.empty() || hosts->Knows(request.host)) return std::nullopt;
    const bool is_for_tables = door_->tables_ != nullptr && IsDynamoDbRequest(request);
    if (is_for_tables && door_->tables_->IsSigned(request)) return std::nullopt;
    if (Authority* const authority = door_->options_.authority) {
      const auto user = HttpUser(authority, request, *outlet_, from_);
      // The page and DynamoDB's API have their own ways to ask for a login.
      const auto ask_for_login = [&](const Error& error) -> std::optional<HttpReply> {
        if (is_for_tables || IsPagePath(request.path())) return std::nullopt;
        return HttpDenied(error, IsFromPage(request));
      };
      if (!user) return ask_for_login(user.error());
      if (authority->RightsOf({*user, from_}) == nullptr) {
        return ask_for_login({Code::kDenied, std::string(kMustLogIn), Reason::kMustLogIn});
      }
      const access::User* const named = authority->Find(*user);
      if (named != nullptr && (!named->no_password() || *user == outlet_->certified_name())) {
        return std::nullopt;
      }
    }
    return is_for_tables ? RefuseDynamoDbRequest(request, 421) : RefuseHost(request.host);
  }

  void Tell(const HttpRequest& request, bool with_names, const Asked& asked) {
    HttpReply reply = TellOf(door_->front_, door_->tables_.get(), request, from_, with_names);
    if (request.path() == "/livez") {
      AddIdentity(door_->options_.identity, &reply);
      ConfirmRequestIds(&reply);
    }
    Reply(reply, asked);
  }

  void ConfirmRequestIds(HttpReply* reply) const {
    const auto& knows = door_->options_.knows_request_ids;
    if (knows && knows()) reply->headers.emplace_back(kRequestIdsHeader, "true");
  }

  std::optional<HttpReply> RefuseBrowser(const HttpRequest& request) const {
    if (request.Header("origin") == nullptr || !member_origin_.empty()) return std::nullopt;
    const auto& own = door_->options_.hosts_of_orders;
    return RefuseForeignPage(request, own ? &*own : nullptr,
                             LoginIn(request) != nullptr || !outlet_->certified_name().empty());
  }

  void AskTables(const HttpRequest& request, const Asked& asked) {
    const std::string origin = ListedOrigin(request, door_->options_.cors_origins);
    if (const auto refusal = origin.empty() ? RefuseBrowser(request) : std::nullopt) {
      return Reply(RefuseDynamoDbRequest(request, refusal->status), asked);
    }
    const auto share = [origin](const HttpReply& reply) { return SharedWith(origin, reply); };
    asked_ = asked;
    asking_ = true;
    door_->tables_->Handle(
        request, HttpUser(door_->options_.authority, request, *outlet_, from_), from_,
        origin.empty() ? Later<HttpReply>(std::identity()) : Later<HttpReply>(share));
    asking_ = false;
  }

  void AskData(HttpRequest request, const std::string& user, const Asked& asked) {
    asked_ = asked;
    asking_ = true;
    door_->data_->Handle(std::move(request), {user, from_}, turn_,
                         Later<HttpReply>(std::identity()));
    asking_ = false;
  }

  void ReadItems(const HttpRequest& request, const insight::Table& table, const std::string& user,
                 const Asked& asked) {
    asked_ = asked;
    asking_ = true;
    door_->tables_->Read(request, table, user, from_, Later<HttpReply>(std::identity()));
    asking_ = false;
  }

  void OnAdminRequest(HttpRequest request, const std::string& user, const Asked& asked) {
    Authority* const authority = door_->options_.authority;
    const bool from_page = IsFromPage(request);
    const auto deny = [&](const Status& may) { Reply(HttpDenied(may.error(), from_page), asked); };
    if (const auto name = AdminCallNamedBy(request)) {
      if (Status may = MayBeginCall(authority, user, *name, from_); !may) return deny(may);
    }
    DropBodyUnlessLoggedIn(authority, {user, from_}, &request.body);
    if (auto refusal = RefuseBrowser(request)) return Reply(*refusal, asked);
    HttpAdminCall call = ReadAdminCall(request);
    if (auto* admin = std::get_if<wire::AdminRequest>(&call)) {
      if (Status may = AuthorizeCall(authority, user, admin, from_); !may) return deny(may);
      if (admin->call == kNextChangesCall) {
        standing_ = Standing{user, from_page, [=, from = from_, poll = *admin] {
                               return MayCall(authority, user, poll, from);
                             }};
      }
    } else if (const auto* list = std::get_if<wire::KeyListRequest>(&call)) {
      if (Status may = MayListKeys(authority, user, list->bucket, from_); !may) return deny(may);
    }
    AskAdmin(std::move(call), asked);
  }

  void Follow(const HttpRequest& request, const TableRef& table, const std::string& user,
              const Asked& asked) {
    auto call = ReadChangesCall(request, table);
    if (!call) return Reply(call.error(), asked);
    Authority* const authority = door_->options_.authority;
    const auto may = [authority, user, table, wanted = call->wanted, from = from_] {
      return MayFollow(authority, user,
                       table ? storage::ChangesWanted{"table:" + table->name} : wanted, from);
    };
    if (Status ok = may(); !ok) return Reply(HttpDenied(ok.error(), IsFromPage(request)), asked);
    if (door_->options_.followers == nullptr) return Reply(NobodyFollows(), asked);
    auto stream = EventStream::Open({.hub = door_->options_.followers,
                                     .outlet = outlet_,
                                     .date = std::string(door_->Date()),
                                     .catalogue = table ? &door_->tables_->catalogue() : nullptr},
                                    *std::move(call));
    if (!stream) return Reply(FollowRefused(stream.error()), asked);
    stream_ = *std::move(stream);
    standing_ = Standing{user, IsFromPage(request), may};
  }

  // The reply to a read that waits until there is something else.
  void Wait(KvCall call) {
    if (door_->options_.followers == nullptr) {
      return Reply(NobodyFollows(), *std::exchange(asked_, std::nullopt));
    }
    const MonotonicTime until = door_->front_->now().monotonic + call.wait;
    const auto done = [this, version = *call.wait_while](std::optional<wire::ClientReply> reply) {
      // It lives on until this returns.
      const std::unique_ptr<KeyWait> ended = std::move(wait_);
      if (reply) return OnReply(*std::move(reply));
      HttpReply nothing{.status = 304, .headers = {{"Cache-Control", "no-store"}}};
      if (!version.empty()) nothing.headers.emplace_back("ETag", fmt::format("\"{}\"", version));
      Reply(nothing, *std::exchange(asked_, std::nullopt));
      outlet_->Wake();
    };
    auto wait = KeyWait::Begin(door_->options_.followers, std::move(call.request),
                               *std::move(call.wait_while), until, done);
    if (!wait) {
      return Reply(FollowRefused(wait.error()), *std::exchange(asked_, std::nullopt));
    }
    wait_ = *std::move(wait);
  }

  void AskTransaction(const HttpRequest& request, const std::string& user, const Asked& asked) {
    if (Status may = MayEnter(door_->options_.authority, user, "eddy.put", from_); !may) {
      return Reply(HttpDenied(may.error(), IsFromPage(request)), asked);
    }
    auto call = ReadTransaction(request);
    if (!call) return Reply(call.error(), asked);
    const auto id = HttpRequestId::Of(request, user);
    if (!id) return Reply(RefuseInJson(400, id.error().text), asked);
    id->AddTo(&call->request);
    if (Status may = MayRequest(door_->options_.authority, user, call->request, from_); !may) {
      return Reply(HttpDenied(may.error(), IsFromPage(request)), asked);
    }
    asked_ = asked;
    door_->front_->Submit(std::move(call->request), [door = door_, number = number_,
                                                     steps = std::move(call->steps)](
                                                        const wire::ClientReply& reply) {
      const auto found = door->sessions_.find(number);
      if (found == door->sessions_.end()) return;
      HttpSession* const session = found->second;
      session->Reply(TransactionReply(steps, reply), *std::exchange(session->asked_, std::nullopt));
      session->outlet_->Wake();
    });
  }

  void OnReply(wire::ClientReply&& reply) {
    Asked asked = *std::exchange(asked_, std::nullopt);
    HttpReply answer = KvReply(std::move(reply), std::move(asked.kv), door_->front_->now().wall);
    ConfirmRequestIds(&answer);
    ReplyWithoutCopy(std::move(answer), asked);
    outlet_->Wake();
  }

  // Asks for all that the walk wants next, until it waits for an answer or has its reply.
  void WalkOn() {
    asking_ = true;
    while (unanswered_ == 0) {
      std::vector<wire::ClientRequest> requests = walk_->Next(door_->front_->now().monotonic);
      if (requests.empty()) {
        const HttpReply reply = walk_->Reply();
        walk_.reset();
        Reply(reply, *std::exchange(asked_, std::nullopt));
        break;
      }
      unanswered_ = requests.size();
      for (size_t place = 0; place < requests.size(); ++place) {
        door_->front_->Submit(std::move(requests[place]), [door = door_, number = number_,
                                                           place](const wire::ClientReply& reply) {
          const auto session = door->sessions_.find(number);
          if (session != door->sessions_.end()) session->second->OnPart(place, reply);
        });
      }
    }
    asking_ = false;
  }

  void OnPart(size_t place, const wire::ClientReply& reply) {
    walk_->Take(place, reply);
    // From inside the asking, it goes on by itself.
    if (--unanswered_ > 0 || asking_) return;
    WalkOn();
    if (!asked_) outlet_->Wake();
  }

  // What gives a reply, made of an answer that may come when the client has left.
  template <class Answer, class Read>
  std::move_only_function<void(const Answer&)> Later(Read read) {
    return [door = door_, number = number_, read](const Answer& answer) {
      const auto found = door->sessions_.find(number);
      if (found == door->sessions_.end() || found->second->ended_) return;
      HttpSession* session = found->second;
      session->Reply(read(answer), *std::exchange(session->asked_, std::nullopt));
      // From inside the asking, the session goes on by itself.
      if (!session->asking_) session->outlet_->Wake();
    };
  }

  void AskAdmin(HttpAdminCall call, const Asked& asked) {
    if (const auto* known = std::get_if<HttpReply>(&call)) return Reply(*known, asked);
    asked_ = asked;
    asking_ = true;
    if (auto* list = std::get_if<wire::KeyListRequest>(&call)) {
      door_->front_->ListKeys(std::move(*list), Later<wire::KeyListReply>(&KeyListHttpReply));
    } else {
      door_->front_->Admin(std::get<wire::AdminRequest>(std::move(call)),
                           Later<wire::AdminReply>(&AdminHttpReply));
    }
    asking_ = false;
  }

  void Reply(const HttpReply& reply, const Asked& asked) {
    if (!member_origin_.empty()) {
      return Reply(SharedWith(std::exchange(member_origin_, {}), reply), asked);
    }
    standing_.reset();
    if (!asked.keep_alive) return End(reply, asked.head);
    outlet_->out()->append(FormatHttp(reply, true, /*head_only=*/true, door_->Date()));
    if (!asked.head) outlet_->out()->append(reply.body);
  }

  // A large body leaves from its own buffer.
  void ReplyWithoutCopy(HttpReply&& reply, const Asked& asked) {
    constexpr size_t kUncopiedBytesMin = size_t{1} << 20;
    if (reply.body.size() < kUncopiedBytesMin || asked.head || !asked.keep_alive) {
      return Reply(reply, asked);
    }
    Reply(reply, {.keep_alive = true, .head = true});
    const auto body = std::make_shared<SharedOutput>();
    body->bytes = std::move(reply.body);
    outlet_->AppendShared(body);
  }

  void End(const HttpReply& reply, bool head) {
    ended_ = true;
    outlet_->out()->append(FormatHttp(reply, false, head, door_->Date()));
    outlet_->CloseAfterFlush();
  }

  // That a client may send while it waits, before it is read from no more.
  static constexpr size_t kLeftBytesMax = 64 * 1024;

  HttpDoor* const door_;
  Outlet* const outlet_;
  const std::string from_;
  const bool only_probes_;
  const uint64_t number_;
  HttpReader reader_;
  std::optional<Asked> asked_;
  std::optional<HttpKeyPage> walk_;  // of what was asked, where it is for a list of keys
  size_t unanswered_ = 0;            // of its requests
  std::unique_ptr<KeyWait> wait_;
  std::unique_ptr<EventStream> stream_;
  std::optional<Standing> standing_;
  std::shared_ptr<BatchTurn> turn_;
  std::string member_origin_;  // of the request, if a member's console may read its reply
  size_t left_bytes_ = 0;      // of the input, by the last Consume
  bool asking_ = false;
  bool ended_ = false;
};

HttpDoor::HttpDoor(Front* front, HttpOptions options)
    : front_(front), options_(std::move(options)) {
  const auto traits_of = [this](std::string_view bucket) {
    return BucketTraits{
        .keeps_metadata = front_->KeepsMetadata(bucket),
        .is_linearizable = options_.is_linearizable && options_.is_linearizable(bucket)};
  };
  data_ = std::make_unique<DataApi>(DataApi::Parts{.front = front,
                                                   .authority = options_.authority,
                                                   .traits_of = traits_of,
                                                   .admit_reply = options_.admit_reply});
  if (options_.tables == nullptr) return;
  tables_ = std::make_unique<HttpTables>(dynamodb::Api::Parts{
      .tables = options_.tables, .front = front, .authority = options_.authority});
}

HttpDoor::~HttpDoor() = default;

std::unique_ptr<Session> HttpDoor::MakeSession(Outlet* outlet, std::string from) {
  return std::make_unique<HttpSession>(this, outlet, std::move(from), /*only_probes=*/false);
}

std::unique_ptr<Session> HttpDoor::MakeProbeSession(Outlet* outlet, std::string from) {
  return std::make_unique<HttpSession>(this, outlet, std::move(from), /*only_probes=*/true);
}

void HttpDoor::ReviewConnections(const RevokedUsers& revoked) {
  for (const auto& [number, session] : sessions_) session->Review(revoked);
}

std::string_view HttpDoor::Date() {
  const WallTime now = front_->now().wall;
  if (now == WallTime{}) return {};
  if (date_.empty() || now < date_at_ || now - date_at_ >= std::chrono::seconds(1)) {
    date_at_ = WallTime(std::chrono::floor<std::chrono::seconds>(now.time_since_epoch()));
    date_ = HttpDate(now);
  }
  return date_;
}

std::string StatusJson(const wire::NodeStatus& status, const ring::Layout& layout,
                       const std::optional<insight::BucketRules>& rules) {
  const insight::Health health =
      insight::JudgeCluster(layout, insight::SeenBy(status, layout), rules).health;
  nlohmann::ordered_json json = {
      {"cluster", status.cluster},
      {"software", status.software},
      {"node", status.node.ToHex()},
      {"name", status.name},
      {"ready", status.ready},
      {"reason", status.reason},
      {"uptime_seconds", status.uptime_seconds},
      {"layout_version", status.layout_version},
      {"partitions", status.partitions},
      {"partitions_owned", status.partitions_owned},
      {"keys_estimate", status.keys_estimate},
      {"data_bytes", status.data_bytes},
      {"operations_in_flight", status.operations_in_flight},
      {"equal_seconds_ago", nullptr},
  };
  json["health"] = {{"verdict", insight::VerdictName(health.verdict)},
                    {"headline", health.headline},
                    {"advice", health.advice},
                    {"failures_tolerated", health.failures_tolerated},
                    {"partitions_impaired", health.partitions_impaired}};
  if (status.equal_seconds_ago) json["equal_seconds_ago"] = *status.equal_seconds_ago;
  json["members"] = nlohmann::ordered_json::array();
  for (const wire::MemberStatus& member : status.members) {
    json["members"].push_back({{"id", member.id.ToHex()},
                               {"name", member.name},
                               {"zone", member.zone},
                               {"weight", member.weight},
                               {"host", member.doors.host},
                               {"native", member.doors.native},
                               {"peer", member.doors.peer},
                               {"resp", member.doors.resp},
                               {"http", member.doors.http},
                               {"reachable", member.reachable}});
  }
  json["owners"] = status.owners;
  json["counters"] = nlohmann::ordered_json::object();
  for (const wire::Counter& counter : status.counters)
    json["counters"][counter.name] = counter.value;
  // Names may be any bytes; what is not UTF-8 is replaced.
  return json.dump(2, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

}  // namespace eddy::server
