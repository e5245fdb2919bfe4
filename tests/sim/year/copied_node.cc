#include "tests/sim/year/copied_node.h"

#include <utility>

#include "base/check.h"
#include "base/strings.h"
#include "node/node_options.h"
#include "tests/sim/year/disks.h"

namespace tholos::sim::year {

base::Endpoint CopiedNode::AddressOf(int n) {
  return {base::StrCat("10.0.0.", NumberOf(n) + 1), 7000};
}

CopiedNode::CopiedNode(SimCluster& cluster, int original)
    : cluster_(cluster),
      original_(original),
      directory_(cluster.DataDirectory(original)),
      machine_(cluster.simulation().FindNode(cluster.name(NumberOf(original)))) {
  if (machine_ == nullptr)
    machine_ = &cluster.simulation().AddNode(cluster.name(NumberOf(original)), {});
  base::sim::DiskImage& disk = machine_->files().image();
  THOLOS_CHECK(disk.MakeDirectories(directory_).ok() &&
               disk.SyncDirectory("/", disk.sequence()).ok());
  ReplaceDirectory(disk, directory_,
                   CopyDirectory(cluster.machine(original).files().image(), directory_));
}

CopiedNode::~CopiedNode() {
  if (machine_->running()) machine_->Kill();
}

void CopiedNode::Boot(Configure configure) {
  if (machine_->running()) machine_->Kill();
  state_ = std::make_shared<State>();
  machine_->Boot();
  machine_->Own(std::make_unique<std::shared_ptr<State>>(state_));
  machine_->Spawn(Run(std::move(configure)));
}

base::Task<void> CopiedNode::Run(Configure configure) {
  const base::Endpoint address = AddressOf(original_);
  auto& transport =
      machine_->Own(std::make_unique<rpc::SimTransport>(cluster_.network(), *machine_, address));
  node::NodeOptions options;
  options.cluster_name = "simulation";
  options.data_directory = directory_;
  options.advertise_client = {address.host, 9043};
  options.engine.commitlog_segment_bytes = 64 << 10;
  options.engine.mutation_bytes_max = 16 << 10;
  options.statement_statistics = false;
  options.on_fatal_error = [this](const absl::Status& why) {
    state_->failure = why;
    machine_->Kill();
  };
  configure(options);
  auto started = co_await node::Node::Start(
      options, {machine_->clock(), machine_->random(), machine_->executor(), machine_->files(),
                transport, state_->metrics, machine_->log()});
  if (!started.ok()) co_return options.on_fatal_error(started.status());
  state_->node = &machine_->Own(*std::move(started));
}

void CopiedNode::Send(std::string statement) {
  state_->result.reset();
  if (node() != nullptr) machine_->Spawn(Execute(std::move(statement)));
}

base::Task<void> CopiedNode::Execute(std::string statement) {
  state_->result = co_await node()->queries().Execute(
      std::move(statement), {.consistency = coordinator::ConsistencyLevel::kOne,
                             .deadline = machine_->clock().Now() + absl::Seconds(5)});
}

}  // namespace tholos::sim::year
