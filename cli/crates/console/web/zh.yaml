# The pages' texts in Chinese, by their English form. A test compares this file with the templates.

# Around every page
Log out: 退出登录
Sections: 栏目
Skip to the content: 跳到正文
Channel: 通道
Overview: 概览
Blocks: 区块
Transactions: 交易
State: 状态
Contracts: 合约
Config: 配置
Certificates: 证书
Audit log: 审计日志
Search: 搜索
Live: 实时更新
Paused: 已暂停
Not connected: 连接已断开
System: 跟随系统
Light: 浅色
Dark: 深色
Times are in UTC: 时间均为 UTC
First page: 第一页
Next page: 下一页
Show all: 查看全部
Filter: 筛选
All: 全部
None: 无
Time: 时间
Name: 名称
Size: 大小
Result: 结果
History: 历史
Events: 事件
Webhooks: Webhook
Status: 状况
Not known: 未知
From (UTC): 开始时间（UTC）
Until (UTC): 结束时间（UTC）
None matches these filters.: 没有符合筛选条件的内容。
CSV (partial): CSV（不完整）
The index is incomplete: 索引不完整
This is another ledger: 这是另一个账本
It is not known whether blocks are missing.: 无法确定是否缺少区块。
The index has other blocks than the peers. These pages do not show the ledger that the network has now.: 索引中的区块与对等节点的不同。这些页面显示的不是网络当前的账本。
"The newest blocks are not indexed yet. Blocks left: {count}.": 最新的区块尚未索引，还剩 {count} 个。
"These blocks are missing, so lists may lack entries and values may be stale:": 缺少以下区块，列表可能不全，值可能已过时：
Nothing in the indexed blocks: 已索引的区块中没有相关内容
The blocks that the index lacks may have some.: 索引缺少的区块中可能有。

# Login and errors
Log in: 登录
Your session has ended, so the form was not accepted. Log in in another tab. Then reload this page to get the form back as you filled it in.: 会话已结束，表单未被受理。请在另一个标签页中登录，然后刷新本页，即可取回已填写的表单。
Reload this page to send the form again as you filled it in. It will not take effect twice.: 刷新本页即可原样重新发送表单，它不会生效两次。
This token is not valid: 令牌无效
It may be mistyped or revoked, or the console has started again.: 令牌可能输入有误或已被撤销，也可能是控制台已重新启动。
Log in with your organization's account: 使用组织账号登录
Open the link that weft console has printed, or paste its token here.: 请打开 weft console 输出的链接，或在此粘贴其中的令牌。
Token: 令牌
Log in with a token: 使用令牌登录
No channel: 没有通道
The console knows no channel that you may read. It looks for new ones every few seconds.: 目前没有您可以查看的通道。控制台每隔几秒会查找新通道。
No peer answers: 没有对等节点响应
You have no role: 您没有任何角色
Ask the console's operator to give {person} a role.: 请联系控制台的运维人员，为 {person} 分配角色。
Something new appears once it is committed and indexed. It may also be on another channel.: 新内容在提交并写入索引后才会出现。它也可能在其他通道上。
Back to the start: 返回首页
The request is not valid: 请求无效
Log in first: 请先登录
You are not allowed to do this: 您无权执行此操作
Not found: 未找到
The method is not allowed: 不支持该请求方法
The transaction is invalid: 交易无效
The request is too large: 请求过大
The body must be JSON: 请求体必须是 JSON
The contract or the peer refused the call: 合约或对等节点拒绝了调用
The idempotency key belongs to another request: 该幂等键已用于其他请求
Too many requests: 请求过于频繁
The console failed: 控制台出错
A service does not answer: 服务没有响应
The transaction is not committed yet: 交易尚未提交到账本
The index is of another ledger: 索引属于另一个账本

# Overview
Healthy: 运行正常
Needs attention: 需要关注
Not working: 无法工作
The nodes that the console reaches are up to date, and so is the index.: 控制台可访问的节点和索引均已同步到最新区块。
No peer answers. The pages show what is indexed.: 没有对等节点响应。页面显示的是已索引的内容。
No orderer serves blocks, so no transaction can be committed.: 没有排序节点提供区块，交易无法提交。
The index gets no blocks.: 索引收不到区块。
"The index has more blocks than every peer. It is of another ledger, or the peers were restored: start with a new database.": 索引中的区块比所有对等节点都多。它属于另一个账本，或对等节点已从备份恢复：请使用新的数据库启动。
"{name} does not answer.": "{name} 没有响应。"
"{name} is behind. Missing blocks: {count}.": "{name} 落后 {count} 个区块。"
The certificate of {name} has expired.: "{name} 的证书已过期。"
"The certificate of {name} expires soon. Days left: {count}.": "{name} 的证书将在 {count} 天后过期。"
"{count}% of the last five minutes' transactions are invalid.": 最近五分钟有 {count}% 的交易无效。
"The index is catching up. Blocks left: {count}.": 索引正在追赶，还剩 {count} 个区块。
"No peer had some blocks, so keys may be missing or stale. Blocks not indexed: {count}.": 有 {count} 个区块在所有对等节点上都不存在，部分键可能缺失或过时。
Ledger height: 账本高度
Member organizations: 成员组织
Activity: 活动
5 minutes: 5 分钟
1 hour: 1 小时
24 hours: 24 小时
now: 现在
Transactions a second: 每秒交易数
Latency from client to console: 从客户端到控制台的延迟
Invalid transactions: 无效交易
Network: 网络
Ordering service: 排序服务
Leader: 领导者
Up: 正常
Behind: 落后
Down: 离线
Not reachable from here: 无法从此处访问
height {height}: 高度 {height}
No orderer is known: 没有已知的排序节点
No peer is known: 没有已知的对等节点
Latest transactions: 最新交易
The index is of another ledger than the peers have.: 索引所属的账本与对等节点的不同。
"Another peer claims other results than {name} has.": "另一个对等节点给出的结果与 {name} 不一致。"
"{name} commits no transaction.": "{name} 无法提交交易。"
No transaction can be committed.: 交易无法提交。
Too few orderers are up, so no transaction can be committed.: 在线的排序节点不足，交易无法提交。
The contract {name} is not running, so its calls fail.: 合约 {name} 未运行，调用会失败。
The contract {name} is not running at every peer.: 合约 {name} 在部分对等节点上未运行。
"Transactions of {name} cannot be endorsed. No peer of these organizations runs it:": "{name} 的交易无法获得背书。以下组织没有运行它的对等节点："
The channel no longer accepts the certificate of {name}.: 通道不再接受 {name} 的证书。
"Webhooks that fail: {count}.": 有 {count} 个 Webhook 投递失败。

# Blocks and transactions
Block: 区块
Block {number}: 区块 {number}
Hash: 哈希
Previous hash: 前一区块哈希
Data hash: 数据哈希
"{count} invalid": "{count} 笔无效"
No blocks: 没有区块
None is indexed yet. The overview says whether the peers answer.: 尚未索引任何区块。可在概览页查看对等节点是否响应。
Earlier: 上一个
Later: 下一个
Signed by: 已签名
Verified: 已验证
Hashes, the link to the block before, and the orderers' signatures: 哈希、与前一区块的链接，以及排序节点的签名
"Hashes only: no earlier config is known to verify signatures by": 仅哈希：没有可用于验证签名的先前配置
Show what it changed: 查看变更内容
Transaction: 交易
Call: 调用
Creator: 发起者
Valid: 有效
Invalid: 无效
Conflict: 冲突
Config update: 配置更新
No transactions: 没有交易
They appear here as they are committed.: 交易提交后会显示在这里。
Open the transaction: 查看交易
"{creator} called {function} of {chaincode}": "{creator} 调用了 {chaincode} 的 {function}"
"Valid: {meaning}": 有效：{meaning}
"Invalid: {meaning}": 无效：{meaning}
None of its writes took effect.: 其写入均未生效。
Changed key: 被修改的键
The transaction that won: 先提交的交易
position {position}: 位置 {position}
Endorsers: 背书节点
Contract: 合约
Arguments: 参数
Response: 返回值
Event: 事件
Writes: 写入
Reads: 读取
New: 新建
Deleted: 已删除
Purged: 已清除
"A private value. Its hash:": 私有数据，其哈希为：
Version read: 读到的版本
Did not exist: 当时不存在
A range: 范围
The same value was written again.: 再次写入了相同的值。
Binary data, shown in base64.: 二进制数据，以 base64 显示。
Approval of {name} {version}: 批准 {name} {version}
Commit of {name} {version}: 提交 {name} {version}
First config: 初始配置
Ordered by: 排序节点
Proof: 证明
"{creator} approved {name} {version}": "{creator} 批准了 {name} {version}"
"{creator} committed {name} {version}": "{creator} 提交了 {name} {version}"
Definition: 定义
Package: 链码包
The records that it read and wrote: 它读写的记录
Why the endorsements were not enough: 背书为何不足
Not endorsed by: 缺少背书
Did not count: 未计入的背书
Collection: 私有数据集合
Writes without effect: 未生效的写入
Not written: 未写入
Not deleted: 未删除
Not purged: 未清除
Policy not set: 策略未设置
Keys without a value, such as index entries: 没有值的键（如索引项）
The value before it is not known.: 此前的值未知。

# Validation codes
its writes took effect: 其写入已生效
its envelope is empty: 信封为空
its payload cannot be decoded: 载荷无法解码
its headers break a rule: 头部不符合规则
its creator is not a valid identity or did not sign it: 发起者不是有效身份，或未对其签名
the endorsed transaction is malformed: 已背书的交易格式有误
the config does not follow from the one before: 配置无法由前一配置得出
its payload is of an unsupported type: 载荷类型不受支持
its id is not the hash of its nonce and creator: 交易 ID 不是随机数与发起者的哈希
an earlier transaction has the same id: 先前已有相同 ID 的交易
its endorsements do not satisfy the endorsement policy: 背书不满足背书策略
a key that it read was changed before it was committed: 它读取的键在提交前已被修改
a range that it read was changed before it was committed: 它读取的范围在提交前已被修改
its type is unknown: 类型未知
it names another channel: 它指向其他通道
it cannot be encoded: 无法编码
it has no action: 不包含任何操作
the chaincode's definition was replaced: 链码定义已被替换
it ran on another version of the chaincode: 它运行在链码的其他版本上
its header's extension is malformed: 头部扩展格式有误
its channel header is malformed: 通道头部格式有误
the endorsed response is malformed: 已背书的响应格式有误
its read-write set is malformed: 读写集格式有误
it writes where transactions may not write: 它写入了交易无权写入的位置
its writes are malformed: 写集格式有误
the chaincode is not defined on the channel: 通道上未定义该链码
it is not validated yet: 尚未验证
it is invalid for another reason: 因其他原因无效

# State
Key: 键
Keys: 键
Value: 值
Last changed: 最后修改时间
Last changed by: 最后修改的交易
The state is incomplete: 状态不完整
"Some values were written before the collection was named for the console, or no peer had them then. A new database gets all that the peers have now. Keys that are not listed:": 部分值写入时控制台尚未指定该集合，或当时没有对等节点持有这些值。使用新的数据库可获取对等节点现有的全部值。未列出的键：
Kinds of keys: 键的类型
All keys: 所有键
Simple keys: 简单键
First attribute starts with: 第一个属性的前缀
Key starts with: 键的前缀
Selector: 选择器
Find: 查找
No match so far: 暂无匹配
A page examines only a part of the keys. The next page goes on.: 每页只检查一部分键，请翻到下一页继续。
No keys match: 没有匹配的键
Try a shorter prefix, another selector, or another kind of keys.: 请尝试更短的前缀、其他选择器或其他类型的键。
No keys: 没有键
Keys appear here when a transaction writes them.: 交易写入键之后，它们会显示在这里。
Limit the time: 限定时间范围
The key did not change in this time.: 该键在这段时间内没有变化。
No value: 无值
"{count} more": 另有 {count} 项
Key in the collection: 集合中的键
Open: 打开
These values are private: 这些值是私有数据
No role of yours names this collection.: 您的角色均未包含此集合。

# Contracts
Version: 版本
Sequence: 序号
Endorsement policy: 背书策略
Approvals: 批准情况
Not committed: 未提交
Missing: 未批准
"{names}, for version {version}": "{names}（版本 {version}）"
Complete: 全部批准
Ready to commit: 可以提交
No contracts: 没有合约
A contract appears here when an organization approves its definition.: 有组织批准合约定义后，合约会显示在这里。
Needs a first call: 需要初始化
Approved by: 已批准
Not approved by: 未批准
Collections: 私有数据集合
Proposed definition: 待提交的定义
Committed definition: 已提交的定义
Indexes: 索引
The peer does not list indexes. Only peers of Weft do, for their administrators.: 该对等节点不提供索引列表。只有 Weft 的对等节点会向其管理员提供。
Being built: 构建中
Call a function: 调用函数
Functions: 函数
Function: 函数
Any function: 任意函数
Committed: 已提交
The contract answered: 合约已返回结果
Already committed: 此前已提交
This call has a transaction from this browser, so no other was made. To make another, tick the box below and submit.: 此浏览器已为该调用提交过交易，因此没有产生新交易。如需再执行一次，请勾选下方的复选框后提交。
Repeat this call: 重复此调用
It makes another transaction, in addition to the earlier one.: 这会在先前的交易之外再产生一笔交易。
Argument {number}: 参数 {number}
one on each line; an empty one needs its line end: 每行一个；空参数也须以换行结束
Transient data: 瞬态数据
NAME=VALUE on each line. It is in no transaction and no log.: 每行一个 NAME=VALUE。这些数据不会进入交易或日志。
Query: 查询
Submit a transaction: 提交交易
No role of yours may call this contract.: 您的角色均无权调用此合约。
No role of yours may call this function.: 您的角色均无权调用此函数。
Only reads: 只读
A query changes nothing on the ledger.: 查询不会改变账本。
A transaction puts its arguments and its result into a block, which every member reads and keeps. Submit only to change something.: 交易的参数和返回值会写入区块，所有成员都能读取并保存。仅在需要修改数据时才提交。
This is the init call: 这是初始化调用
Each version of this contract needs one before any other call.: 此合约的每个版本都需先初始化，才能进行其他调用。
Not done: 未执行
The outcome is unknown: 结果未知
Nothing was changed. The same call will be refused again, unless its cause changes.: 没有任何改动。原因不消除，相同的调用仍会被拒绝。
Nothing was changed. You can send it again.: 没有任何改动，可以重新发送。
"It may still be committed. Send this form again unchanged: it will not run twice.": 交易仍可能被提交。请原样重新发送此表单，它不会执行两次。
Where it runs: 运行位置
Running: 运行中
Partly running: 部分运行
Not running: 未运行
Not installed: 未安装
The peers have not been asked yet.: 尚未询问对等节点。

# Config
Version {sequence}, from block {block}: 版本 {sequence}，来自区块 {block}
Current version: 当前版本
Pending change: 待签名的变更
Cannot be applied: 无法应用
Needs signatures: 需要签名
Ready to submit: 可以提交
Changes: 变更内容
Reason: 原因
Not signed by: 未签名
Differences from the config of block {block}: 与区块 {block} 的配置的差异
What this version changed: 此版本的变更
There is no earlier version in the index, or nothing differs.: 索引中没有更早的版本，或两者没有差异。
"Anchor peers: {peers}": 锚节点：{peers}
No anchor peers: 没有锚节点
In maintenance: 维护中
Consensus: 共识
Consenters: 共识节点
Up to {count} transactions and {size}; the batch timeout is {timeout}.: 最多 {count} 笔交易、{size}；出块超时为 {timeout}。
Who decides: 由谁决定
Decision: 事项
Rule: 规则
Policy: 策略
Change the members: 变更成员
Commit a contract: 提交合约定义
Endorse by default: 默认背书
Submit transactions: 提交交易
Read the ledger: 读取账本
Change the ordering service: 变更排序服务
Sign blocks: 签署区块
Any organization: 任一组织
A majority of the organizations: 过半数组织
All organizations: 所有组织
"{count}, each by its policy {policy}": "{count}，各自按其 {policy} 策略"
Compare: 比较
With version {sequence}: 与版本 {sequence} 比较
The whole config: 完整配置
Changes that are still being signed appear here if the setting pendingUpdates names their directory.: 在 pendingUpdates 设置中指定目录后，仍在收集签名的变更会显示在这里。

# Proposals
Proposal: 提案
Open proposals: 待决提案
Your signature is awaited: 等待您的签名
The open proposals are not known: 无法获知待决提案
Proposals may be missing: 提案可能不完整
"The peer has no recent statement of these organizations:": 该节点没有以下组织的近期声明：
Proposed by: 提案方
Rejected by: 已拒绝
Waiting for: 正在等待
To approve: 批准命令
In a cluster, put kubectl before the command.: 在集群中，请在命令前加上 kubectl。

# Certificates and identities
The first to expire comes first. The timeline compresses the far future.: 最早过期的排在最前。时间轴对较远的将来做了压缩。
Use: 用途
Expires: 过期时间
Expired: 已过期
"{count} d": "{count} 天"
Timeline: 时间轴
today: 今天
1 month: 1 个月
1 year: 1 年
Administrator: 管理员
Consenter: 共识节点
Node: 节点
Console: 控制台
Identity: 身份
Name starts with: 名称的前缀
Units: 组织单位
First block: 首次出现的区块
Names are compared with their case.: 名称区分大小写。
Organization: 组织
Serial number: 序列号
Issued for: 签发的有效期
Issued by {name}: 由 {name} 签发
Revoked: 已吊销
No longer revoked: 已取消吊销
Not valid yet: 尚未生效
No longer a member: 已不是成员
Not trusted: 不受信任
Its CA, {name}, is revoked.: 其 CA（{name}）已被吊销。
The channel accepts nothing new from this certificate. Its earlier transactions stay as they are.: 通道不再接受此证书的新请求。此前的交易保持不变。
The config update of block {block}: 区块 {block} 的配置更新

# Events and webhooks
What contracts have announced in valid transactions.: 合约在有效交易中发出的事件。
Data: 数据
No events: 没有事件
The console posts events or blocks to these addresses, signed and in order.: 控制台按顺序向这些地址推送带签名的事件或区块。
The webhook is created: Webhook 已创建
This webhook exists already: 此 Webhook 已存在
The webhook {id} posts the same to this URL, so no other was created. To create another, tick the box below.: Webhook {id} 已向此 URL 推送相同的内容，因此没有再创建。如需再创建一个，请勾选下方的复选框。
Create another: 再创建一个
The receiver then gets everything twice.: 接收方将收到两份相同的内容。
Id: ID
"Its receiver verifies the signatures with this secret. Copy it now: it is not shown again.": 接收方用此密钥验证签名。请立即复制，它不会再次显示。
Active: 正常
Failing: 投递失败
Stopped: 已停止
Resume: 恢复
Delete: 删除
Delete it for good: 永久删除
Posts: 推送内容
Goes on at block: 下一个待推送区块
Created by: 创建者
Last failure: 最近一次失败
Nothing is posted until you resume it. It then goes on where it stopped.: 恢复之前不会推送任何内容。恢复后从停止处继续。
The console keeps trying.: 控制台会继续重试。
No webhooks: 没有 Webhook
A webhook tells another system of each event or block.: Webhook 会把每个事件或区块通知给其他系统。
New webhook: 新建 Webhook
at or below {urls}: 须为 {urls} 或其下级路径
Starts at block: 起始区块
The next one: 下一个区块
Create: 创建
No address is allowed yet. The console's operator lists them in the setting webhooks.allow.: 尚未允许任何地址。控制台的运维人员可在 webhooks.allow 设置中列出。
Resumed a webhook: 恢复了 Webhook

# Audit log and search
What people and tokens have submitted through this console.: 用户和令牌通过此控制台提交的内容。
Person: 用户
Created a webhook: 创建了 Webhook
Deleted a webhook: 删除了 Webhook
Refused: 被拒绝
Done: 完成
No entries: 没有记录
Nothing has been submitted through this console.: 尚未通过此控制台提交任何内容。
Nothing found: 没有找到结果
"Until includes the day of a date, and leaves out the moment of a time. Times are by the clocks of those who made the transactions.": "“截止”若为日期则包含当天，若为时刻则不含该时刻。时间以交易创建者的时钟为准。"
"The list goes on.": "后面还有更多。"
"This is the last page.": "这是最后一页。"
"Previous page": "上一页"
"Show long text in full": "完整显示长文本"
"Shorten long text": "缩短长文本"
"It would not have changed the value.": "它不会改变这个值。"
"Only the beginning is shown.": "只显示了开头。"
"Only the first values are shown.": "只显示了前面的值。"
"Being revoked": "正在吊销"
"Kept for {count} blocks": "保留 {count} 个区块"
"{count} of these:": "其中 {count} 个："
"People": "人员"
"Block, transaction, hash, key or person": "区块、交易、哈希、键或人员"
"You cannot submit transactions here.": "您不能在这里提交交易。"
"Read-only": "只读"
"It is not known which transaction won.": "无法确定哪笔交易胜出。"
"The first transaction with this id": "第一笔使用此 ID 的交易"
"by its creator's clock": "以创建者的时钟为准"
"Its reads and writes have several pages": "它的读写记录分为多页"
"Each value is compared with the one that this transaction read, if it read one.": "每个值都与这笔交易读到的值比较（如果它读过）。"
"Only those of one certificate of": "仅限此人的一张证书："
"Changes of webhooks": "Webhook 的变更"
"when the console saw it arrive, or else by its newest transaction": "控制台收到它的时间，否则以其中最新的交易为准"
"Replaced and expired certificates of people are under People.": "人员已被替换或已过期的证书见“人员”页。"
"may be renewed": "可能已续期"
"Certificates that have signed nothing on this channel, so that only their organization knows whose they are": "未在此通道签过名的证书，只有其组织知道持有者"
"Fingerprint": "指纹"
"Only the updates that {name} has signed.": "仅限 {name} 签过名的更新。"
"Afterwards": "变更之后"
"Before you approve": "批准之前请注意"
"There are further kinds of composite keys. They are under All keys.": "还有其他类型的组合键，可在“全部键”中查看。"
"Deletions": "删除记录"
"As of block or date": "截至区块或日期"
"The state after block {number}": "区块 {number} 之后的状态"
"Keys that valid transactions have deleted or purged. A key may have been written again since.": "被有效交易删除或清除的键。此后键可能又被写入。"
"No deletions": "没有删除记录"
"Users and nodes, each once, however often their certificates were renewed.": "用户和节点，无论证书续期多少次，都只列出一次。"
"Attributes": "属性"
"Known from": "信息来源"
"Has not signed since its certificate expired": "证书过期后未再签名"
"Issued certificates": "证书签发记录"
"Ledger only": "仅账本"
"No people": "没有人员"
"Only what the ledger shows is known": "只知道账本上显示的内容"
"{organization} may have issued further certificates under this name, which have signed nothing on this channel. The console has no record of them, or no role of yours allows Audit.": "{organization} 可能还以此名称签发了未在此通道签过名的其他证书。控制台没有这些证书的记录，或者你的角色都不允许 Audit。"
"Not used here": "未在此使用"
"None of these certificates has created one on this channel.": "这些证书都没有在此通道创建过交易。"
"Signed config updates": "签过名的配置更新"
"Some composite keys were not searched": "部分组合键未被搜索"
"There are more than 1,000 kinds of them.": "组合键类型超过 1,000 种。"
"Enter a block's number, a serial number, or the start of a hash, a transaction id, a key or a name. To search values, use a selector on the State page.": "请输入区块号、序列号，或哈希、交易 ID、键或名称的开头。要搜索值，请在“状态”页使用选择器。"
"Trying again": "正在重试"
"Dry run": "试运行"
"Nothing was submitted. A transaction would now make the writes below.": "没有提交任何内容。现在提交交易将产生以下写入。"
"required": "必填"
"The OpenAPI document has the further fields.": "其余字段见 OpenAPI 文档。"
"A revocation list has this serial number.": "吊销列表中有这个序列号。"
"A deleted key is found only if you enter all of it.": "已删除的键只有完整输入才能找到。"
"Correct the filters above.": "请修改上面的筛选条件。"
