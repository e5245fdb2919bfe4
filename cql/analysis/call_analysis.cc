// Chooses the overloads of nested calls and operators (AnalyzeTyped of expression.h).
//
// An inner call can have several types: 1 + 2 is an int, but it can be computed as a bigint. A call tries these in turn:
//
//   1. The type that its own result must have.            bigint_column = 1000 * 86400 * 365 does not overflow.
//   2. The type that each argument has by itself.         minTimeuuid(currentTimestamp() - 1d)
//   3. Any type that one of its overloads takes.          minTimeuuid('2025-01-31' - 1d)
//
// Each call remembers its choice for each result type, so the time is linear in the number of calls.
#include <map>
#include <utility>

#include "base/status_macros.h"
#include "cql/analysis/expression.h"
#include "cql/analysis/literal_match.h"
#include "cql/text.h"
#include "cql/transaction/row_references.h"
#include "data/schema/views.h"

namespace tholos::cql {
namespace {

using WantedType = std::optional<data::DataType>;

struct OverloadChoice {
  FunctionPtr function;
  std::vector<WantedType> arguments;  // the keys of the inner calls' choices
};

// A call if it has a name, else a cast or type hint if it has `typed`, else a literal or a bind marker.
struct CallNode {
  const Term* term = nullptr;
  std::string text = {};
  std::string_view keyspace = {};
  std::string_view name = {};
  TablePtr table = nullptr;  // for token()
  std::vector<CallNode> arguments = {};
  std::optional<TypedOperand> typed = {};
  std::map<std::string, absl::StatusOr<OverloadChoice>> choices = {};

  bool is_call() const { return !name.empty(); }
};

std::string DescriptionOfCall(std::string_view name) {
  const char symbol = OperatorOf(name);
  return symbol != 0 ? base::StrCat("operator ", std::string_view(&symbol, 1))
                     : base::StrCat("function system.", name);
}

std::string MarkerNameIn(std::string_view function, size_t argument) {
  return base::StrCat("arg", argument, "(system.", function, ")");
}

const absl::StatusOr<OverloadChoice>& ChooseFor(CallNode& call, const WantedType& result);

absl::StatusOr<ArgumentProbe> ProbeAs(CallNode& node, const WantedType& wanted) {
  ArgumentProbe probe{.text = node.text};
  if (node.is_call()) {
    const auto& choice = ChooseFor(node, wanted);
    if (!choice.ok()) return choice.status();
    probe.type = choice->function->result;
  } else if (node.typed.has_value()) {
    probe.type = node.typed->type;
  } else {
    probe.matches = [&node](const data::DataType& type) { return MatchTerm(*node.term, type); };
    probe.preferred = PreferredType(*node.term);
    probe.list_elements = ListElements(*node.term);
  }
  return probe;
}

ArgumentProbe ProbeAsAnyType(CallNode& call) {
  const auto matches = [&call](const data::DataType& type) {
    const auto& choice = ChooseFor(call, type);
    return choice.ok() ? std::min(Match::kWeak, MatchTypes(choice->function->result, type))
                       : Match::kNone;
  };
  return {.text = call.text,
          .matches = matches,
          .preferred = ProbeAs(call, std::nullopt).value_or(ArgumentProbe()).type};
}

// Inner calls are chosen for `inner`, or for the overload's parameters if it is null.
absl::StatusOr<OverloadChoice> TryOverloads(CallNode& call, const WantedType& result,
                                            const WantedType* inner) {
  CallSite site{
      .keyspace = call.keyspace, .name = call.name, .receiver = result, .table = call.table.get()};
  for (CallNode& argument : call.arguments) {
    if (inner == nullptr && argument.is_call()) {
      site.arguments.push_back(ProbeAsAnyType(argument));
      continue;
    }
    THOLOS_ASSIGN_OR_RETURN(site.arguments.emplace_back(),
                            ProbeAs(argument, inner == nullptr ? WantedType() : *inner));
  }
  const absl::StatusOr<FunctionPtr> function = ResolveFunction(site);
  if (!function.ok()) return ErrorAt(call.term->position(), function.status().message());
  if ((*function)->is_aggregate())
    return ErrorAt(call.term->position(), "aggregation function ", call.name,
                   " is not allowed here");
  OverloadChoice choice{.function = *function};
  for (const data::DataType& type : (*function)->arguments)
    choice.arguments.push_back(inner == nullptr ? type : *inner);
  return choice;
}

absl::StatusOr<OverloadChoice> ChooseAnew(CallNode& call, const WantedType& result) {
  auto choice = TryOverloads(call, result, &result);
  if (choice.ok() || std::ranges::none_of(call.arguments, &CallNode::is_call)) return choice;
  const WantedType own;
  if (result.has_value()) choice = TryOverloads(call, result, &own);
  if (choice.ok()) return choice;
  auto converted = TryOverloads(call, result, nullptr);
  return converted.ok() ? converted : choice;
}

const absl::StatusOr<OverloadChoice>& ChooseFor(CallNode& call, const WantedType& result) {
  const auto [entry, is_new] =
      call.choices.try_emplace(std::string(result.has_value() ? result->name() : ""));
  absl::StatusOr<OverloadChoice>& choice = entry->second;
  if (!is_new) return choice;
  choice = ChooseAnew(call, result);
  // In toUnixTimestamp(now()) - 30 * 86400000, the product must not overflow as an int.
  const WantedType bigint = data::DataType(data::TypeId::kBigint);
  if (choice.ok() && OperatorOf(call.name) != 0 && choice->function->result == bigint) {
    if (auto wide = TryOverloads(call, bigint, &bigint); wide.ok()) choice = std::move(wide);
  }
  return choice;
}

class CallAnalysis {
 public:
  CallAnalysis(const Receiver& receiver, AnalysisContext* context)
      : receiver_(receiver), context_(context) {}

  absl::StatusOr<TypedOperand> Run(const Term& term, const WantedType& wanted) {
    THOLOS_ASSIGN_OR_RETURN(CallNode root, NodeOf(term, receiver_.name));
    return Build(root, wanted, context_->in_range_bound);
  }

 private:
  absl::StatusOr<CallNode> NodeOf(const Term& term, const std::string& marker_name) {
    constexpr size_t kTextBytesMax = 200;
    CallNode node{.term = &term};
    if (const auto* call = std::get_if<FunctionCall>(&term.value)) {
      node.keyspace = call->function.keyspace;
      node.name = call->function.name;
      if (node.name == "token") {
        const data::Schema& schema = context_->state->schema();
        const data::ViewPtr view = schema.FindView(receiver_.keyspace, receiver_.table);
        node.table =
            view != nullptr ? view->shown : schema.FindTable(receiver_.keyspace, receiver_.table);
      }
      if (node.name.empty()) return ErrorAt(term.position(), "Unknown function ''");
      for (const Term& argument : call->arguments) {
        const std::string name = MarkerNameIn(node.name, node.arguments.size());
        THOLOS_ASSIGN_OR_RETURN(node.arguments.emplace_back(), NodeOf(argument, name));
      }
    } else if (const auto* negation = std::get_if<Negation>(&term.value)) {
      node.name = kNegate;
      THOLOS_ASSIGN_OR_RETURN(node.arguments.emplace_back(),
                              NodeOf(negation->operand.front(), MarkerNameIn(kNegate, 0)));
    } else if (const auto* chain = std::get_if<Arithmetic>(&term.value)) {
      THOLOS_ASSIGN_OR_RETURN(node, OfChain(term, *chain));
    } else if (const auto* cast = std::get_if<Cast>(&term.value)) {
      THOLOS_ASSIGN_OR_RETURN(node.typed, OfCast(*cast));
    } else if (const auto* hint = std::get_if<TypeHint>(&term.value)) {
      THOLOS_ASSIGN_OR_RETURN(node.typed, OfHint(*hint, marker_name));
    } else if (const auto* path = std::get_if<Path>(&term.value)) {
      if (context_->references == nullptr)
        return ErrorAt(path->position, "a key or a read cannot depend on ",
                       Abbreviate(ToCql(term)));
      THOLOS_ASSIGN_OR_RETURN(node.typed, context_->references->Resolve(*path, context_));
    } else if (HasOwnType(term)) {
      THOLOS_ASSIGN_OR_RETURN(
          node, NodeOf(std::get<TupleLiteral>(term.value).elements.front(), marker_name));
    }
    node.text = Abbreviate(ToCql(term), kTextBytesMax);
    return node;
  }

  absl::StatusOr<CallNode> OfChain(const Term& term, const Arithmetic& chain) {
    const auto function = [&chain](size_t i) {
      return OperatorFunction(ToString(chain.operators[i])[0]);
    };
    THOLOS_ASSIGN_OR_RETURN(CallNode left,
                            NodeOf(chain.operands.front(), MarkerNameIn(function(0), 0)));
    for (size_t i = 0; i < chain.operators.size(); ++i) {
      CallNode node{.term = &term, .name = function(i)};
      node.text = DescriptionOfCall(node.name);
      node.arguments.resize(2);
      node.arguments[0] = std::move(left);
      THOLOS_ASSIGN_OR_RETURN(node.arguments[1],
                              NodeOf(chain.operands[i + 1], MarkerNameIn(node.name, 1)));
      left = std::move(node);
    }
    return left;
  }

  absl::StatusOr<TypedOperand> OfHint(const TypeHint& hint, const std::string& marker_name) {
    Receiver hinted = receiver_;
    hinted.shown = receiver_.Describe();
    hinted.name = marker_name;
    THOLOS_ASSIGN_OR_RETURN(hinted.type, Resolve(hint.type));
    THOLOS_ASSIGN_OR_RETURN(Operand operand,
                            Operand::Analyze(hint.operand.front(), hinted, context_));
    return TypedOperand{std::move(operand), hinted.type, "a type hint"};
  }

  absl::StatusOr<TypedOperand> OfCast(const Cast& cast) {
    THOLOS_ASSIGN_OR_RETURN(const data::DataType to, Resolve(cast.type));
    std::vector<CallNode> operand(1);
    THOLOS_ASSIGN_OR_RETURN(operand[0], NodeOf(cast.operand.front(), receiver_.name));
    THOLOS_ASSIGN_OR_RETURN(const ArgumentProbe probe, ProbeAs(operand[0], std::nullopt));
    const absl::StatusOr<FunctionPtr> function = ResolveCast(probe, to);
    if (!function.ok()) return ErrorAt(cast.position, function.status().message());
    return BuildCall({*function, {WantedType()}}, operand, "a cast");
  }

  absl::StatusOr<data::DataType> Resolve(const TypeName& type) {
    return ResolveType(type, receiver_.keyspace.empty() ? context_->keyspace : receiver_.keyspace,
                       *context_);
  }

  absl::StatusOr<TypedOperand> Build(CallNode& node, const WantedType& wanted,
                                     bool is_bound = false) {
    if (node.typed.has_value()) return *std::move(node.typed);
    absl::StatusOr<OverloadChoice> choice = ChooseFor(node, wanted);
    if (!choice.ok()) return choice.status();
    if (is_bound && choice->function->as_bound != nullptr)
      choice->function = choice->function->as_bound;
    return BuildCall(*choice, node.arguments, DescriptionOfCall(choice->function->name));
  }

  absl::StatusOr<TypedOperand> BuildCall(const OverloadChoice& choice,
                                         std::vector<CallNode>& arguments,
                                         std::string description) {
    const Function& function = *choice.function;
    Expression expression{Expression::Kind::kFunction, function.result, choice.function, {}};
    for (size_t i = 0; i < arguments.size(); ++i) {
      if (arguments[i].is_call() || arguments[i].typed.has_value()) {
        THOLOS_ASSIGN_OR_RETURN(TypedOperand part, Build(arguments[i], choice.arguments[i]));
        expression.parts.push_back(std::move(part.operand));
        continue;
      }
      Receiver parameter = receiver_;
      parameter.type = function.arguments[i];
      parameter.name = MarkerNameIn(function.name, i);
      parameter.shown = base::StrCat("argument ", i + 1, " of ", description);
      THOLOS_ASSIGN_OR_RETURN(expression.parts.emplace_back(),
                              Operand::Analyze(*arguments[i].term, parameter, context_));
    }
    return TypedOperand{Operand::Of(std::move(expression)), function.result,
                        std::move(description)};
  }

  const Receiver& receiver_;
  AnalysisContext* context_;
};

}  // namespace

absl::StatusOr<TypedOperand> AnalyzeTyped(const Term& term, const Receiver& receiver,
                                          AnalysisContext* context) {
  return CallAnalysis(receiver, context).Run(term, receiver.type);
}

absl::StatusOr<TypedOperand> AnalyzeByOwnType(const Term& term, const Receiver& receiver,
                                              AnalysisContext* context) {
  return CallAnalysis(receiver, context).Run(term, std::nullopt);
}

}  // namespace tholos::cql
