-- Argo CD's health of every kind of weft.dev. docs/operate/operator.md says where it goes.
local held = {
  Paused = true, Hibernated = true, Discarded = true, SignaturesNeeded = true, ApprovalsNeeded = true, NotAMember = true,
}
local passing = {}
for _, reason in ipairs({
  "Starting", "Waiting", "RollingOut", "ScalingDown", "PeersNotReady", "OrderersNotReady", "ChannelNotReady",
  "JoiningBySnapshot", "BuildingIndexes", "IndexesUnknown",
  "CatchingUp", "ChangingConfig", "NodesUnreachable", "OrderersUnreachable", "EndorsersUnknown", "Running",
  "Restoring", "MovingVolumes", "Sent", "RevocationsUnread", "NotJoined", "NoLeader",
}) do
  passing[reason] = true
end

for _, condition in ipairs(obj.status and obj.status.conditions or {}) do
  if condition.type == "Ready" and condition.observedGeneration == obj.metadata.generation then
    local status = "Degraded"
    if condition.status == "True" then
      status = "Healthy"
    elseif held[condition.reason] then
      status = "Suspended"
    elseif passing[condition.reason] then
      status = "Progressing"
    end
    return {status = status, message = condition.message}
  end
end
return {status = "Progressing", message = "waits for the operator"}
