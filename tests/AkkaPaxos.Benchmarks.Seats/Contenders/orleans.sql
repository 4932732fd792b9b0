-- Orleans' ADO.NET providers read their statements from the table OrleansQuery. Its packages do not include its schema scripts, so this
-- is a minimal schema for one cluster. As with Orleans' own, saving a grain is one indexed UPDATE that checks the version.
create table OrleansQuery (QueryKey text primary key, QueryText text not null);

create table cluster_view (version integer not null);
insert into cluster_view values (0);

create table silos (
    address text, port integer, generation integer, siloname text, hostname text, status integer, proxyport integer, suspecttimes text,
    starttime timestamptz, iamalivetime timestamptz,
    primary key (address, port, generation));

create table grains (
    type text, n0 bigint, n1 bigint, name text, payloadbinary bytea, version integer not null,
    primary key (name, type, n0, n1));

insert into OrleansQuery values
('InsertMembershipVersionKey', 'select 0'),
('InsertMembershipKey', $$
    with advanced as (update cluster_view set version = version + 1 where version = @Version returning 1),
    joined as (
        insert into silos
        select @Address, @Port, @Generation, @SiloName, @HostName, @Status, @ProxyPort, null, @StartTime, @IAmAliveTime from advanced
        on conflict do nothing returning 1)
    select count(*)::integer from joined $$),
('UpdateMembershipKey', $$
    with advanced as (update cluster_view set version = version + 1 where version = @Version returning 1),
    changed as (
        update silos set (status, suspecttimes, iamalivetime) = (@Status, @SuspectTimes, @IAmAliveTime) from advanced
        where (address, port, generation) = (@Address, @Port, @Generation) returning 1)
    select count(*)::integer from changed $$),
('UpdateIAmAlivetimeKey',
    'update silos set iamalivetime = @IAmAliveTime where (address, port, generation) = (@Address, @Port, @Generation)'),
('MembershipReadAllKey', 'select * from cluster_view left join silos on true'),
('MembershipReadRowKey', 'select * from cluster_view left join silos on (address, port, generation) = (@Address, @Port, @Generation)'),
('GatewaysQueryKey', 'select * from silos where status = @Status and proxyport > 0'),
('CleanupDefunctSiloEntriesKey', 'delete from silos where status = 6 and iamalivetime < @IAmAliveTime'), -- 6 is SiloStatus.Dead
('DeleteMembershipTableEntriesKey', 'delete from silos'),

('ReadFromStorageKey', $$
    select payloadbinary, version from grains
    where (name, type, n0, n1) = (coalesce(@GrainIdExtensionString, ''), @GrainTypeString, @GrainIdN0, @GrainIdN1) $$),
('WriteToStorageKey', $$
    select save_grain(coalesce(@GrainIdExtensionString, ''), @GrainTypeString, @GrainIdN0, @GrainIdN1, @PayloadBinary, @GrainStateVersion)
    as NewGrainStateVersion $$),
('ClearStorageKey', $$
    select save_grain(coalesce(@GrainIdExtensionString, ''), @GrainTypeString, @GrainIdN0, @GrainIdN1, null, @GrainStateVersion)
    as NewGrainStateVersion $$);

-- Returns the new version, or after a conflict the expected one.
create function save_grain(_name text, _type text, _n0 bigint, _n1 bigint, payload bytea, expected integer) returns integer
language plpgsql as $$
begin
    if expected is null then
        insert into grains values (_type, _n0, _n1, _name, payload, 1) on conflict do nothing;
    else
        update grains set (payloadbinary, version) = (payload, expected + 1)
        where (name, type, n0, n1, version) = (_name, _type, _n0, _n1, expected);
    end if;
    return case when found then coalesce(expected, 0) + 1 else expected end;
end $$;
