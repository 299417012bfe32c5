using CasPaxos.Client;

return args is [Keeper.Flag, _, _, _, _, ..] ? Keeper.Run(args) : await CommandLineProgram.RunAsync(args);
