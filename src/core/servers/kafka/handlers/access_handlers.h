/// The handlers of the APIs for ACLs, users and delegation tokens.
#pragma once

#include "kafka/request.h"
#include "port/task.h"

namespace dlog::kafka {

port::Task<Response> handle_describe_acls(Request request);
port::Task<Response> handle_create_acls(Request request);
port::Task<Response> handle_delete_acls(Request request);
port::Task<Response> handle_describe_user_scram_credentials(Request request);
port::Task<Response> handle_alter_user_scram_credentials(Request request);
port::Task<Response> handle_create_delegation_token(Request request);
port::Task<Response> handle_renew_delegation_token(Request request);
port::Task<Response> handle_expire_delegation_token(Request request);
port::Task<Response> handle_describe_delegation_token(Request request);

}  // namespace dlog::kafka
