//! Generates the server code from danube_api.proto, the same file that the TypeScript client is generated from.

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let folder = "../../proto/danube";
    println!("cargo:rerun-if-changed={folder}");
    let files = protox::compile(["danube_api.proto"], [folder])?;
    // With default stubs, any method added to the protocol returns UNIMPLEMENTED.
    tonic_prost_build::configure().build_client(false).generate_default_stubs(true).compile_fds(files)?;
    Ok(())
}
