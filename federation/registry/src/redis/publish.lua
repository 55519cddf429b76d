-- Writes a cluster's record, unless its name is another cluster's or a later leader wrote there.
-- KEYS: the record. ARGV: id, epoch (20 digits), record, milliseconds to live, whether to announce, name, channel.
-- What is there and no record at all, of whatever type, belongs to nobody; nor does what would stay for ever.
local there = redis.pcall('GET', KEYS[1])
local id, epoch
if type(there) == 'string' and redis.call('PTTL', KEYS[1]) > 0 then
  id, epoch = string.match(there, '^gossamer %d+ (%x+) (%d+)\n')
end
if id and id ~= ARGV[1] then
  return {'taken', id}
end
if epoch and epoch > ARGV[2] then
  return {'later', epoch}
end
redis.call('SET', KEYS[1], ARGV[3], 'PX', ARGV[4])
if not id or ARGV[5] == '1' then
  redis.call('PUBLISH', ARGV[7], ARGV[6])
end
return {'written', ''}
