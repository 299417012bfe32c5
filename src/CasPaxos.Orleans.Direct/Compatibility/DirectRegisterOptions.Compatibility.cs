namespace CasPaxos.Orleans.Direct;

#pragma warning disable CASPAXOS001 // Only those who name the interface get the warning.
public abstract partial class DirectRegisterOptions : PassiveDatabasesOptions;
